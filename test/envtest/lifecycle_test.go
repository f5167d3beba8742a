// Starts, stops and restarts the programs through envtest. These tests pass on the real kube-apiserver and etcd too.
package envtest_test

import (
	"net"
	"path/filepath"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
)

var (
	create = metav1.CreateOptions{}
	get    = metav1.GetOptions{}
)

func named(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: name}
}

func start(t *testing.T, environment *envtest.Environment) *kubernetes.Clientset {
	_, err := environment.Start()
	NewWithT(t).Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { NewWithT(t).Expect(environment.Stop()).To(Succeed()) })
	return connect(t, environment, "system:masters")
}

func connect(t *testing.T, environment *envtest.Environment, group string) *kubernetes.Clientset {
	user, err := environment.AddUser(envtest.User{Name: "ann", Groups: []string{group}}, &rest.Config{UserAgent: "no-faults", QPS: -1})
	NewWithT(t).Expect(err).NotTo(HaveOccurred())
	return kubernetes.NewForConfigOrDie(user.Config())
}

func TestLifecycleRestartKeepsTheData(t *testing.T) {
	g, ctx := NewWithT(t), t.Context()
	environment := &envtest.Environment{}
	maps := start(t, environment).CoreV1().ConfigMaps("default")
	created, err := maps.Create(ctx, &corev1.ConfigMap{ObjectMeta: named("kept")}, create)
	g.Expect(err).NotTo(HaveOccurred())

	server := environment.ControlPlane.GetAPIServer()
	g.Expect(server.Stop()).To(Succeed())
	_, err = maps.Get(ctx, "kept", get)
	g.Expect(err).To(HaveOccurred())
	g.Expect(server.Start()).To(Succeed())

	maps = connect(t, environment, "system:masters").CoreV1().ConfigMaps("default")
	g.Expect(maps.Get(ctx, "kept", get)).To(Equal(created))
	g.Expect(maps.Update(ctx, created, metav1.UpdateOptions{})).Error().NotTo(HaveOccurred())
}

func TestLifecycleDataDirOutlivesTheEnvironment(t *testing.T) {
	g, ctx := NewWithT(t), t.Context()
	dataDir := filepath.Join(t.TempDir(), "etcd's data")
	first := &envtest.Environment{ControlPlane: envtest.ControlPlane{Etcd: &envtest.Etcd{DataDir: dataDir}}}
	created, err := start(t, first).CoreV1().ConfigMaps("default").Create(ctx, &corev1.ConfigMap{ObjectMeta: named("kept")}, create)
	g.Expect(err).NotTo(HaveOccurred())

	_, err = start(t, &envtest.Environment{}).CoreV1().ConfigMaps("default").Get(ctx, "kept", get)
	g.Expect(apierrors.IsNotFound(err)).To(BeTrue(), "another environment has its own data")

	g.Expect(first.Stop()).To(Succeed())
	second := &envtest.Environment{ControlPlane: envtest.ControlPlane{Etcd: &envtest.Etcd{DataDir: dataDir}}}
	g.Expect(start(t, second).CoreV1().ConfigMaps("default").Get(ctx, "kept", get)).To(Equal(created))
}

func TestLifecycleStopLeavesNothing(t *testing.T) {
	g := NewWithT(t)
	environment := &envtest.Environment{}
	start(t, environment)
	etcd, server := environment.ControlPlane.Etcd, environment.ControlPlane.GetAPIServer()
	folders := []string{etcd.DataDir, server.CertDir}
	g.Expect(environment.Stop()).To(Succeed())
	for _, folder := range folders {
		g.Expect(folder).NotTo(BeAnExistingFile())
	}
	for _, address := range []string{etcd.URL.Host, server.SecureServing.HostPort()} {
		g.Expect(net.DialTimeout("tcp", address, time.Second)).Error().To(HaveOccurred())
	}
}

func TestLifecycleFlagsTakeEffect(t *testing.T) {
	g, ctx := NewWithT(t), t.Context()
	environment := &envtest.Environment{}
	environment.ControlPlane.GetAPIServer().Configure().
		Set("service-cluster-ip-range", "10.7.0.0/24").
		Append("enable-admission-plugins", "AlwaysPullImages")
	core := start(t, environment).CoreV1()
	g.Eventually(func() (*corev1.Service, error) { return core.Services("default").Get(ctx, "kubernetes", get) }, time.Minute).
		Should(HaveField("Spec.ClusterIP", "10.7.0.1"))

	spec := corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: "app:1"}}}
	pod, err := core.Pods("default").Create(ctx, &corev1.Pod{ObjectMeta: named("app"), Spec: spec}, create)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(pod.Spec.Containers[0].ImagePullPolicy).To(Equal(corev1.PullAlways))
	g.Expect(pod.Spec.ServiceAccountName).To(BeEmpty(), "envtest disables the ServiceAccount plugin")

	_, err = connect(t, environment, "guests").CoreV1().Pods("default").Get(ctx, "app", get)
	g.Expect(apierrors.IsForbidden(err)).To(BeTrue(), "RBAC applies")

	accounts := core.ServiceAccounts("default")
	g.Expect(accounts.Create(ctx, &corev1.ServiceAccount{ObjectMeta: named("robot")}, create)).Error().NotTo(HaveOccurred())
	token, err := accounts.CreateToken(ctx, "robot", &authenticationv1.TokenRequest{}, create)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(token.Spec.Audiences).To(ConsistOf(environment.Config.Host))
	config := rest.AnonymousClientConfig(environment.Config)
	config.BearerToken = token.Status.Token
	reviews := kubernetes.NewForConfigOrDie(config).AuthenticationV1().SelfSubjectReviews()
	g.Expect(reviews.Create(ctx, &authenticationv1.SelfSubjectReview{}, create)).
		To(HaveField("Status.UserInfo.Username", "system:serviceaccount:default:robot"))
}

func TestLifecycleUnknownFlagFailsTheStart(t *testing.T) {
	environment := &envtest.Environment{}
	environment.ControlPlane.GetAPIServer().Configure().Set("no-such-flag", "1")
	NewWithT(t).Expect(environment.Start()).Error().To(MatchError(ContainSubstring("kube-apiserver")))
}
