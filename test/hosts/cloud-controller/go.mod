module cloud-controller

go 1.27.0

require (
	k8s.io/api v0.36.3
	k8s.io/client-go v0.36.3
	k8s.io/cloud-provider v0.36.3
	k8s.io/component-base v0.36.3
)
