// Package addons installs and upgrades kubeadm's add-ons, CoreDNS and kube-proxy.
//
// It only writes their objects through the API; controllers, the scheduler and kubelets do the rest, as for any
// workload. The manifests follow kubeadm's own release, while the kube-proxy image tag follows the cluster's. User
// configuration is preserved across upgrades.
//
// Start reading at Installer.
package addons
