package ksim_test

import (
	"context"
	"fmt"
	"log"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"ksim"
)

// Run a built-in scenario, and read its result.
func ExampleRun() {
	scenario, err := ksim.Load("node-failure")
	if err != nil {
		log.Fatal(err)
	}
	result, err := ksim.Run(context.Background(), scenario, ksim.Options{Seed: 3})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("passed:", result.Passed)
	for _, event := range result.Events {
		if event.Reason == "MachineCrashed" {
			fmt.Println("crashed:", event.Object)
		}
	}
	// Output:
	// passed: true
	// crashed: machine/worker-1
}

// This example crashes a machine, advances time, and checks whether Kubernetes has noticed.
func ExampleStart() {
	scenario, err := ksim.Load("sandbox", "workers=2")
	if err != nil {
		log.Fatal(err)
	}
	cluster, err := ksim.Start(scenario, ksim.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()

	if _, err := cluster.Exec("fault crash worker-1"); err != nil {
		log.Fatal(err)
	}
	for range 2 {
		if err := cluster.Advance(30 * time.Second); err != nil {
			log.Fatal(err)
		}
		noticed, err := cluster.Eval(`nodes["worker-1"].ready == "Unknown"`)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(cluster.Now().Round(time.Second), "noticed:", noticed)
	}
	// Output:
	// 30s noticed: false
	// 1m0s noticed: true
}

// Add a controller that gives every Namespace a ConfigMap. While its machine is down, it does nothing.
func ExampleController() {
	welcome := ksim.Controller{
		Name:    "welcome",
		Machine: "worker-1",
		For:     &corev1.Namespace{},
		Reconcile: func(c *ksim.Client, key types.NamespacedName) (time.Duration, error) {
			err := c.Create(&corev1.ConfigMap{
				Namespace: key.Name, Name: "welcome",
				Data: map[string]string{"text": "Hello, " + key.Name},
			})
			// The ConfigMap already exists, or the Namespace was deleted.
			if apierrors.IsAlreadyExists(err) || apierrors.IsNotFound(err) {
				return 0, nil
			}
			return 0, err
		},
	}
	scenario, err := ksim.Load("sandbox")
	if err != nil {
		log.Fatal(err)
	}
	cluster, err := ksim.Start(scenario, ksim.Options{Controllers: []ksim.Controller{welcome}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()

	output, err := cluster.Exec(`
		fault crash worker-1 > /dev/null
		kubectl create namespace shop
		sleep 60
		kubectl get configmap welcome -n shop 2>&1
		fault start worker-1 > /dev/null
		sleep 120
		kubectl get configmap welcome -n shop -o jsonpath='{.data.text}'`)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(output.Stdout)
	// Output:
	// namespace/shop created
	// Error from server (NotFound): configmaps "welcome" not found
	// Hello, shop
}
