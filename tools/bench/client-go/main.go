// The load of controllers and operators: client-go with its defaults, protobuf, and no rate limit.
// It prints the number of operations and their rate as JSON. Any failed operation ends it with status 1.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
)

var (
	kubeconfig = flag.String("kubeconfig", "", "the credentials")
	servers    = flag.String("servers", "", "URLs with commas between them; the workers are spread over them")
	namespace  = flag.String("namespace", "default", "where the objects are")
	name       = flag.String("operation", "", "create-pods, informer or lease")
	workers    = flag.Int("workers", 1, "operations at a time")
	pods       = flag.Int("pods", 0, "the number of pods to create, or to expect")
	duration   = flag.Duration("duration", time.Minute*5, "no operation starts after this time")
)

// An operation is repeated by one worker. It returns errFinished when nothing is left to do.
type operation func(ctx context.Context) error

var errFinished = errors.New("finished")

// Each function prepares one worker, before the clock starts.
var preparations = map[string]func(ctx context.Context, client kubernetes.Interface) (operation, error){
	"create-pods": createPods,
	"informer":    startInformer,
	"lease":       renewLease,
}

func main() {
	flag.Parse()
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	prepare, known := preparations[*name]
	if !known {
		return fmt.Errorf("there is no operation %q; see -help", *name)
	}
	ctx, cancel := context.WithTimeout(context.Background(), *duration+2*time.Minute)
	defer cancel()
	clients, err := connect()
	if err != nil {
		return err
	}
	operations := make([]operation, *workers)
	for worker := range operations {
		if operations[worker], err = prepare(ctx, clients[worker%len(clients)]); err != nil {
			return err
		}
	}
	started := time.Now()
	count, err := repeat(ctx, operations, started.Add(*duration))
	if err != nil {
		return err
	}
	rate := float64(count) / time.Since(started).Seconds()
	return json.NewEncoder(os.Stdout).Encode(map[string]any{"requests": count, "perSecond": rate})
}

func connect() ([]kubernetes.Interface, error) {
	var clients []kubernetes.Interface
	for server := range strings.SplitSeq(*servers, ",") {
		config, err := clientcmd.BuildConfigFromFlags(server, *kubeconfig)
		if err != nil {
			return nil, err
		}
		config.QPS = -1
		config.ContentType = runtime.ContentTypeProtobuf
		// On loopback, compression only costs time, and the two servers differ in when they use it.
		config.DisableCompression = true
		client, err := kubernetes.NewForConfig(config)
		if err != nil {
			return nil, err
		}
		clients = append(clients, client)
	}
	return clients, nil
}

func repeat(ctx context.Context, operations []operation, end time.Time) (int64, error) {
	var count atomic.Int64
	var running sync.WaitGroup
	failures := make([]error, len(operations))
	for worker, operate := range operations {
		running.Go(func() {
			for time.Now().Before(end) {
				err := operate(ctx)
				if errors.Is(err, errFinished) {
					return
				}
				if err != nil {
					failures[worker] = err
					return
				}
				count.Add(1)
			}
		})
	}
	running.Wait()
	return count.Load(), errors.Join(failures...)
}
