// Package operator starts one Job for each Backup. It has a bug on purpose: see README.md.
package operator

import (
	"context"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
)

type Reconciler struct{ client.Client }

func Setup(manager ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(manager).
		For(&Backup{}).
		WithEventFilter(predicate.GenerationChangedPredicate{}).
		Complete(&Reconciler{manager.GetClient()})
}

func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	backup := &Backup{}
	if err := r.Get(ctx, request.NamespacedName, backup); err != nil || backup.Status.JobName != "" {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	job := newJob(backup)
	if err := ctrl.SetControllerReference(backup, job, r.Scheme()); err != nil {
		return ctrl.Result{}, err
	}
	job.GenerateName = backup.Name + "-"
	if err := r.Create(ctx, job); err != nil {
		return ctrl.Result{}, err
	}
	backup.Status.JobName = job.Name
	return ctrl.Result{}, r.Status().Update(ctx, backup)
}

func newJob(backup *Backup) *batchv1.Job {
	job := &batchv1.Job{}
	job.Namespace = backup.Namespace
	job.Spec.Template.Spec = corev1.PodSpec{
		RestartPolicy: corev1.RestartPolicyNever,
		Containers:    []corev1.Container{{Name: "backup", Image: "example.com/backup"}},
	}
	return job
}
