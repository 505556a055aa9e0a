package main

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"time"

	"ksim/test/conformance"
)

// server is a real kube-apiserver with its etcd, and without controllers.
type server struct {
	dir      string
	programs []*exec.Cmd
	client   *conformance.Client
}

func startServer() (*server, error) {
	dir, err := os.MkdirTemp("", "realapi")
	if err != nil {
		return nil, err
	}
	s := &server{dir: dir}
	if err := s.start(); err != nil {
		s.stop()
		return nil, err
	}
	return s, nil
}

func (s *server) start() error {
	ports, err := freePorts(3)
	if err != nil {
		return err
	}
	etcdURL := "http://127.0.0.1:" + ports[0]
	peerURL := "http://127.0.0.1:" + ports[1]
	apiPort := ports[2]
	s.client = &conformance.Client{URL: "https://127.0.0.1:" + apiPort, Token: rand.Text(),
		// Skip verification: the server has a self-signed certificate and listens only on loopback.
		HTTP: &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}},
		Wait: func() { time.Sleep(2 * time.Second) }}
	if err := s.writeCredentials(); err != nil {
		return err
	}
	err = s.startProgram("etcd", "--data-dir=etcd", "--unsafe-no-fsync", "--listen-client-urls="+etcdURL,
		"--advertise-client-urls="+etcdURL, "--listen-peer-urls="+peerURL, "--initial-advertise-peer-urls="+peerURL,
		"--initial-cluster=default="+peerURL)
	if err != nil {
		return err
	}
	err = s.startProgram("kube-apiserver", "--bind-address=127.0.0.1", "--secure-port="+apiPort, "--etcd-servers="+etcdURL,
		"--cert-dir=certs",
		// kube-apiserver refuses to advertise a loopback address, so use one that is reserved for documentation. With the endpoint reconciler
		// off, nothing is sent to it.
		"--advertise-address=192.0.2.1", "--endpoint-reconciler-type=none",
		"--watch-cache=false", // with the cache, a new server answers some watches with 504 if its etcd is v3.4
		"--authorization-mode=Node,RBAC", "--token-auth-file=tokens.csv", "--allow-privileged", "--service-cluster-ip-range=10.96.0.0/12",
		"--service-account-issuer=https://kubernetes.default.svc.cluster.local", "--service-account-key-file=sa.key",
		"--service-account-signing-key-file=sa.key")
	if err != nil {
		return err
	}
	return s.waitUntilReady()
}

func freePorts(count int) ([]string, error) {
	var ports []string
	for range count {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer listener.Close() // keep all listeners open until the function returns, so that the ports differ
		ports = append(ports, fmt.Sprint(listener.Addr().(*net.TCPAddr).Port))
	}
	return ports, nil
}

func (s *server) writeCredentials() error {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return err
	}
	encoded := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})
	return errors.Join(os.WriteFile(filepath.Join(s.dir, "sa.key"), encoded, 0o600),
		os.WriteFile(filepath.Join(s.dir, "tokens.csv"), []byte(s.client.Token+",kubernetes-admin,u,system:masters\n"), 0o600))
}

// startProgram starts a program in s.dir, with its output in the file PROGRAM.log.
func (s *server) startProgram(program string, args ...string) error {
	log, err := os.Create(filepath.Join(s.dir, program+".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(program, args...)
	cmd.Dir = s.dir
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return err
	}
	s.programs = append(s.programs, cmd)
	return nil
}

func (s *server) waitUntilReady() error {
	const timeout = 2 * time.Minute
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); time.Sleep(time.Second) {
		if r, err := s.client.Send(conformance.Request{Method: http.MethodGet, Path: "/readyz"}); err == nil && r.Code == http.StatusOK {
			return nil
		}
	}
	log, _ := os.ReadFile(filepath.Join(s.dir, "kube-apiserver.log")) // best effort: the log only adds detail to the error
	return fmt.Errorf("kube-apiserver is not ready after %s; its log ends with:\n%s", timeout, log[max(0, len(log)-2000):])
}

// version returns the server's release, such as v1.34.3.
func (s *server) version() (string, error) {
	r, err := s.client.Send(conformance.Request{Method: http.MethodGet, Path: "/version"})
	if err != nil {
		return "", err
	}
	version := regexp.MustCompile(`^v1\.\d+\.\d+`).FindString(fmt.Sprint(r.Body["gitVersion"]))
	if version == "" {
		return "", fmt.Errorf("/version names no release: %v", r.Body)
	}
	return version, nil
}

// stop ends the programs and removes their files. Errors are ignored: a program may have exited already.
func (s *server) stop() {
	for _, cmd := range s.programs {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	_ = os.RemoveAll(s.dir)
}
