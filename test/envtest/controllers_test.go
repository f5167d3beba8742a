// What `triarch envtest --controllers --nodes 2` adds.
package envtest_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
)

func TestControllers(t *testing.T) {
	g, ctx := NewWithT(t), t.Context()
	g.SetDefaultEventuallyTimeout(time.Minute)
	g.SetDefaultEventuallyPollingInterval(100 * time.Millisecond)
	environment := &envtest.Environment{}
	api := start(t, environment)
	g.Expect(api.CoreV1().Nodes().List(ctx, metav1.ListOptions{})).To(HaveField("Items", HaveLen(2)))

	labels, replicas := map[string]string{"app": "web"}, int32(3)
	deployment := &appsv1.Deployment{ObjectMeta: named("web"), Spec: appsv1.DeploymentSpec{
		Replicas: &replicas,
		Selector: &metav1.LabelSelector{MatchLabels: labels},
		Template: corev1.PodTemplateSpec{
			ObjectMeta: metav1.ObjectMeta{Labels: labels},
			Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "web:1"}}},
		},
	}}
	g.Expect(api.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: named("shop")}, create)).Error().NotTo(HaveOccurred())
	g.Expect(api.AppsV1().Deployments("shop").Create(ctx, deployment, create)).Error().NotTo(HaveOccurred())
	g.Eventually(func() (*appsv1.Deployment, error) { return api.AppsV1().Deployments("shop").Get(ctx, "web", get) }).
		Should(HaveField("Status.ReadyReplicas", replicas))
	listPods := func() (*corev1.PodList, error) { return api.CoreV1().Pods("shop").List(ctx, metav1.ListOptions{}) }
	g.Eventually(func() ([]byte, error) {
		pods, err := listPods()
		if err != nil {
			return nil, err
		}
		return api.CoreV1().Pods("shop").GetLogs(pods.Items[0].Name, &corev1.PodLogOptions{}).DoRaw(ctx)
	}).ShouldNot(BeEmpty())

	// The components continue after a restart.
	server := environment.ControlPlane.GetAPIServer()
	g.Expect(server.Stop()).To(Succeed())
	g.Expect(server.Start()).To(Succeed())
	api = connect(t, environment, "system:masters")

	remove := metav1.DeleteOptions{}
	g.Expect(api.AppsV1().Deployments("shop").Delete(ctx, "web", remove)).To(Succeed())
	g.Eventually(listPods).Should(HaveField("Items", BeEmpty()), "the garbage collector deletes the pods")
	g.Eventually(func() error { return api.CoreV1().Namespaces().Delete(ctx, "shop", remove) }).
		Should(MatchError(apierrors.IsNotFound, "not found"), "the namespace is deleted")
}
