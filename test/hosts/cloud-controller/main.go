// Kubernetes' cloud node controller, on a cloud whose instances are a JSON file.
//
// Usage: cloud-controller KUBECONFIG INSTANCES_FILE
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"time"

	v1 "k8s.io/api/core/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	cloudprovider "k8s.io/cloud-provider"
	"k8s.io/cloud-provider/controllers/node"
	"k8s.io/component-base/metrics/prometheus/controllers"
)

type instance struct {
	Name string
	cloudprovider.InstanceMetadata
}

// The controller calls none of the embedded interfaces' other methods.
type cloud struct {
	cloudprovider.Interface
	file string
}

type instances struct {
	cloudprovider.InstancesV2
	file string
}

func (cloud) ProviderName() string                       { return "fake" }
func (cloud) Instances() (cloudprovider.Instances, bool) { return nil, false }

func (c cloud) InstancesV2() (cloudprovider.InstancesV2, bool) {
	return instances{file: c.file}, true
}

// A Node with a provider id is found by that alone, and any other by its name.
func (i instances) InstanceMetadata(_ context.Context, n *v1.Node) (*cloudprovider.InstanceMetadata, error) {
	content, err := os.ReadFile(i.file)
	if err != nil {
		return nil, err
	}
	var all []instance
	if err := json.Unmarshal(content, &all); err != nil {
		return nil, err
	}
	for _, candidate := range all {
		if candidate.ProviderID == n.Spec.ProviderID || (n.Spec.ProviderID == "" && candidate.Name == n.Name) {
			return &candidate.InstanceMetadata, nil
		}
	}
	return nil, cloudprovider.InstanceNotFound
}

func main() {
	config, err := clientcmd.BuildConfigFromFlags("", os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	client := kubernetes.NewForConfigOrDie(config)
	factory := informers.NewSharedInformerFactory(client, 0)
	controller, err := node.NewCloudNodeController(factory.Core().V1().Nodes(), client, cloud{file: os.Args[2]}, time.Second, 1, 1)
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	factory.Start(ctx.Done())
	controller.RunWithContext(ctx, controllers.NewControllerManagerMetrics("cloud-controller"))
}
