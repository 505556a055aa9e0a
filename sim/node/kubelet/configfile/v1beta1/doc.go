// Package v1beta1 defines the types of the kubelet's configuration file, in the API group kubelet.config.k8s.io.
//
// It leaves out defaulting and scheme registration. Importing the types from k8s.io/kubelet would pull in metrics and
// tracing libraries, which are slow to compile.
//
// The fields, their YAML names and their types match that module, from which tools/upstream generates types.go. Start
// reading at KubeletConfiguration.
package v1beta1
