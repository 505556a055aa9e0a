// Package v1beta1 has the types of the kubelet's configuration file, group kubelet.config.k8s.io.
//
// It leaves out defaults, and the scheme that would register the types. The file of k8s.io/kubelet itself would bring a
// metrics and a tracing library, which take long to compile.
//
// Its fields, their names in YAML and their types are those of that library: tools/upstream writes types.go from it.
// Start reading at KubeletConfiguration.
package v1beta1
