// Package packages tracks the software installed on a machine: the kubelet, kubeadm and kubectl packages, and manually
// installed binaries.
//
// It models the dpkg database and the executables of each release as files on the machine. A program starts with the
// version that its file or the database has at that moment, and keeps that version while it runs.
//
// apt and kubeadm modify this state, and services read it when they start. Start reading at InstalledRelease.
package packages
