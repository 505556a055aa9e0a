package kubectl

import (
	"bytes"
	"fmt"
	"io"
	"net/url"
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
	"ksim/sim/shell/kubectl/output"
)

// Models kubectl cluster-info dump (pkg/cmd/clusterinfo/clusterinfo_dump.go, v0.36).

// clusterInfoDumper is the state of one kubectl cluster-info dump.
type clusterInfoDumper struct {
	*kubectl
	printer   output.Printer
	directory string // the output directory, or "" for standard output
	extension string
}

// typedList serializes like a typed API list: its items have no kind or apiVersion, and fields appear in struct order.
type typedList struct {
	metav1.TypeMeta
	metav1.ListMeta `json:"metadata"`
	Items           []api.Object `json:"items"`
}

// DeepCopyObject implements runtime.Object. It does not copy, because printers never modify the list.
func (l *typedList) DeepCopyObject() runtime.Object { return l }

func runClusterInfoDump(k *kubectl, _ []string) error {
	format := k.outputFormat()
	d := &clusterInfoDumper{kubectl: k, extension: ".txt"}
	if format.Name == "" && format.Template == "" {
		format.Name = "json"
	}
	if format.Name == "json" || format.Name == "yaml" {
		d.extension = "." + format.Name
	}
	var err error
	if d.printer, err = format.Printer(); err != nil {
		return err
	}
	d.directory = k.stringFlag("output-directory")
	if d.directory == "-" {
		d.directory = ""
	}
	if _, err := d.dumpList(api.Nodes, "", "nodes"); err != nil {
		return err
	}
	namespaces, err := d.namespaces()
	if err != nil {
		return err
	}
	for _, namespace := range namespaces {
		if err := d.dumpNamespace(namespace); err != nil {
			return err
		}
	}
	if d.directory != "" {
		k.Printf("Cluster info dumped to %s\n", d.directory)
	}
	return nil
}

func (d *clusterInfoDumper) namespaces() ([]string, error) {
	if !d.boolFlag("all-namespaces") {
		named, _ := d.flags.GetStringSlice("namespaces") // cannot fail: the command defines this flag
		if len(named) == 0 {
			named = []string{metav1.NamespaceSystem, d.kubectl.namespace}
		}
		return named, nil
	}
	resp, err := d.sendRequest(&api.Request{Verb: api.List, Resource: api.Namespaces})
	if err != nil {
		return nil, err
	}
	var names []string
	for _, obj := range resp.Items {
		names = append(names, obj.GetName())
	}
	return names, nil
}

// dumpList writes all objects of a resource to the given file and returns them.
func (d *clusterInfoDumper) dumpList(res *api.Resource, namespace, file string) ([]api.Object, error) {
	resp, err := d.sendRequest(&api.Request{Verb: api.List, Resource: res, Namespace: namespace})
	if err != nil {
		return nil, err
	}
	list := &typedList{Kind: res.GVK.Kind + "List", APIVersion: res.GVK.GroupVersion().String(),
		ResourceVersion: resp.ResourceVersion, Items: []api.Object{}}
	for _, obj := range resp.Items {
		obj = obj.DeepCopyObject().(api.Object)
		obj.GetObjectKind().SetGroupVersionKind(schema.GroupVersionKind{})
		list.Items = append(list.Items, obj)
	}
	text := &bytes.Buffer{}
	if err := d.printer.PrintObj(list, text); err != nil {
		return nil, err
	}
	return resp.Items, d.writeOutput(path.Join(namespace, file)+d.extension, text.Bytes())
}

func (d *clusterInfoDumper) writeOutput(file string, text []byte) error {
	if d.directory == "" {
		_, err := d.Stdout.Write(text)
		return err
	}
	return d.Env.Machine.Disk().WriteFile(d.Env.PathOnMachine(path.Join(d.directory, file)), text)
}

// dumpNamespace writes the objects in a namespace and the logs of its containers.
func (d *clusterInfoDumper) dumpNamespace(name string) error {
	for _, part := range [...]struct {
		res  *api.Resource
		file string
	}{{api.Events, "events"}, {api.ReplicationControllers, "replication-controllers"}, {api.Services, "services"},
		{api.DaemonSets, "daemonsets"}, {api.Deployments, "deployments"}, {api.ReplicaSets, "replicasets"}} {
		if _, err := d.dumpList(part.res, name, part.file); err != nil {
			return err
		}
	}
	pods, err := d.dumpList(api.Pods, name, "pods")
	if err != nil {
		return err
	}
	for _, pod := range podsOf(pods) {
		text := &bytes.Buffer{}
		for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			d.dumpLog(text, pod, c.Name)
		}
		if err := d.writeOutput(path.Join(name, pod.Name, "logs.txt"), text.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

func (d *clusterInfoDumper) dumpLog(w io.Writer, pod *corev1.Pod, container string) {
	fmt.Fprintf(w, "==== START logs for container %s of pod %s/%s ====\n", container, pod.Namespace, pod.Name)
	if text, err := d.callPodSubresource(pod, "log", container, url.Values{}); err != nil {
		fmt.Fprintf(w, "Request log error: %v\n", err)
	} else {
		io.WriteString(w, text)
	}
	fmt.Fprintf(w, "==== END logs for container %s of pod %s/%s ====\n", container, pod.Namespace, pod.Name)
}
