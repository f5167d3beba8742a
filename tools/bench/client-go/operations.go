package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/wait"
	coreinformers "k8s.io/client-go/informers/core/v1"
	"k8s.io/client-go/kubernetes"
)

var podsCreated atomic.Int64

func createPods(_ context.Context, client kubernetes.Interface) (operation, error) {
	return func(ctx context.Context) error {
		number := podsCreated.Add(1)
		if number > int64(*pods) {
			return errFinished
		}
		_, err := client.CoreV1().Pods(*namespace).Create(ctx, webPod(number), metav1.CreateOptions{})
		return err
	}, nil
}

// startInformer counts an informer when it has all pods.
func startInformer(_ context.Context, client kubernetes.Interface) (operation, error) {
	return func(ctx context.Context) error {
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		informer := coreinformers.NewPodInformer(client, *namespace, 0, nil)
		go informer.RunWithContext(ctx)
		// cache.WaitForCacheSync would round each start up to 100 ms.
		hasSynced := func(context.Context) (bool, error) { return informer.HasSynced(), nil }
		if err := wait.PollUntilContextCancel(ctx, time.Millisecond, false, hasSynced); err != nil {
			return err
		}
		if found := len(informer.GetStore().ListKeys()); found != *pods {
			return fmt.Errorf("an informer synced with %d of %d pods", found, *pods)
		}
		return nil
	}, nil
}

// renewLease updates one Lease, as a kubelet or a leader does.
func renewLease(ctx context.Context, client kubernetes.Interface) (operation, error) {
	leases := client.CoordinationV1().Leases(*namespace)
	lease, err := leases.Create(ctx, &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{GenerateName: "holder-"},
		Spec:       coordinationv1.LeaseSpec{HolderIdentity: new("bench"), LeaseDurationSeconds: new(int32(40))},
	}, metav1.CreateOptions{})
	return func(ctx context.Context) (err error) {
		lease.Spec.RenewTime = new(metav1.NowMicro())
		lease, err = leases.Update(ctx, lease, metav1.UpdateOptions{})
		return err
	}, err
}

// webPod has the fields of an ordinary service's pod.
func webPod(number int64) *corev1.Pod {
	podIP := &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "status.podIP"}}
	health := corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Path: "/healthz", Port: intstr.FromString("http")}}
	container := corev1.Container{
		Name:  "web",
		Image: "web:1",
		Args:  []string{"--listen=:8080"},
		Env:   []corev1.EnvVar{{Name: "LOG_LEVEL", Value: "info"}, {Name: "POD_IP", ValueFrom: podIP}},
		Ports: []corev1.ContainerPort{{Name: "http", ContainerPort: 8080}},
		Resources: corev1.ResourceRequirements{
			Requests: corev1.ResourceList{"cpu": resource.MustParse("50m"), "memory": resource.MustParse("32Mi")},
			Limits:   corev1.ResourceList{"memory": resource.MustParse("128Mi")},
		},
		ReadinessProbe: &corev1.Probe{ProbeHandler: health},
		VolumeMounts:   []corev1.VolumeMount{{Name: "scratch", MountPath: "/scratch"}},
	}
	scratch := corev1.Volume{Name: "scratch", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}}
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("web-%d", number), Labels: map[string]string{"app": "web", "track": "stable"}},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{container}, Volumes: []corev1.Volume{scratch}},
	}
}
