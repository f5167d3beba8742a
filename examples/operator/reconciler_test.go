package operator

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/go-logr/logr"
	. "github.com/onsi/gomega"
	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"
)

const backupCount = 5

func TestOneJobPerBackup(t *testing.T) {
	g, ctx := NewWithT(t), t.Context()
	g.SetDefaultEventuallyTimeout(time.Minute)
	api := startOperator(t)

	for i := range backupCount {
		backup := &Backup{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: fmt.Sprint("backup-", i)}}
		g.Eventually(func() error { return client.IgnoreAlreadyExists(api.Create(ctx, backup)) }).Should(Succeed())
		g.Eventually(func() (string, error) {
			err := api.Get(ctx, client.ObjectKeyFromObject(backup), backup)
			return backup.Status.JobName, err
		}).ShouldNot(BeEmpty())
	}

	jobs := &batchv1.JobList{}
	g.Eventually(func() error { return api.List(ctx, jobs) }).Should(Succeed())
	if len(jobs.Items) != backupCount {
		t.Errorf("%d Backups have %d Jobs", backupCount, len(jobs.Items))
	}
}

// startOperator starts envtest and the operator, and returns the test's own client.
func startOperator(t *testing.T) client.Client {
	g := NewWithT(t)
	ctrl.SetLogger(logr.Discard())
	AddToScheme(scheme.Scheme)
	environment := &envtest.Environment{CRDDirectoryPaths: []string{"backup-crd.yaml"}}
	config, err := environment.Start()
	g.Expect(err).NotTo(HaveOccurred())

	manager, err := ctrl.NewManager(config, ctrl.Options{Metrics: metrics.Options{BindAddress: "0"}})
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(Setup(manager)).To(Succeed())
	ctx, stop := context.WithCancel(context.Background())
	stopped := make(chan error)
	go func() { stopped <- manager.Start(ctx) }()
	t.Cleanup(func() {
		stop()
		g.Expect(<-stopped, environment.Stop()).To(Succeed())
	})

	own := rest.CopyConfig(config)
	own.UserAgent = "no-faults"
	api, err := client.New(own, client.Options{})
	g.Expect(err).NotTo(HaveOccurred())
	return api
}
