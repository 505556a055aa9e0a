package kubelet

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/resource"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/packages"
	"ksim/sim/hardware"
)

func TestKubeletExitsOnInvalidConfigFile(t *testing.T) {
	const head = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
	for text, want := range map[string]string{ // any order: each test case is independent
		packages.KubeletConfigYAML: "",
		head + "maxPods: 7\n":      "",
		"apiVersion: kubelet.config.k8s.io/v1beta1\nknd: KubeletConfiguration\n": "failed to decode: Object 'Kind' is " +
			"missing in 'apiVersion: kubelet.config.k8s.io/v1beta1\nknd: KubeletConfiguration\n'",
		"apiVersion: kubelet.config.k8s.io/v1\nkind: KubeletConfiguration\n": `failed to decode: no kind ` +
			`"KubeletConfiguration" is registered for version "kubelet.config.k8s.io/v1" in scheme ` +
			`"k8s.io/kubernetes/pkg/kubelet/apis/config/scheme/scheme.go:33"`,
		head + "  maxPods: 7\n":       "failed to decode: yaml: line 3: mapping values are not allowed in this context",
		head + "syncFrequency: 10x\n": `failed to decode: time: unknown unit "x" in duration "10x"`,
		head + "clusterDNS: 10.96.0.10\n": "failed to decode: json: cannot unmarshal string into Go struct field " +
			"KubeletConfiguration.clusterDNS of type []string",
		head + "failSwapOn: maybe\n": "failed to decode: json: cannot unmarshal string into Go struct field " +
			"KubeletConfiguration.failSwapOn of type bool",
		head + "maxPods: many\n": "failed to decode: json: cannot unmarshal string into Go struct field " +
			"KubeletConfiguration.maxPods of type int32",
		"": `kubelet config file "/config" was empty`,
	} {
		p := newProcessWithConfig(t, text)
		_, err := loadConfig(p, []string{"--config=/config"}, api.ReleaseOf(36))
		if want == "" {
			assert.NoError(t, err, text)
			continue
		}
		assert.EqualError(t, err, "failed to load kubelet config file, path: /config, error: failed to load Kubelet config "+
			"file /config, error "+want)
	}
}

func TestEveryStartChecksTheConfigDir(t *testing.T) {
	p := newProcessWithConfig(t, packages.KubeletConfigYAML)
	argv := []string{"--config=/config", "--config-dir=/etc/drop-ins"}
	p.Machine().Disk().MakeDir("/etc/drop-ins")
	_, err := loadConfig(p, argv, api.ReleaseOf(36))
	require.NoError(t, err)
	p.Machine().Disk().Remove("/etc/drop-ins")
	_, err = loadConfig(p, argv, api.ReleaseOf(36))
	assert.ErrorContains(t, err, "failed to walk through kubelet dropin directory")
}

func TestKubeletToleratesUnknownConfigFields(t *testing.T) {
	c, err := loadConfig(newProcessWithConfig(t, packages.KubeletConfigYAML+"maxPod: 7\nmaxPods: 8\n"), []string{"--config=/config"},
		api.ReleaseOf(36))
	require.NoError(t, err)
	assert.EqualError(t, c.strictDecodeErr, `strict decoding error: unknown field "maxPod"`)
	assert.Equal(t, int64(8), c.maxPods)
	c, err = loadConfig(newProcessWithConfig(t, packages.KubeletConfigYAML+"memorySwap: {swap: no}\n"), []string{"--config=/config"},
		api.ReleaseOf(36))
	require.NoError(t, err)
	assert.EqualError(t, c.strictDecodeErr, `strict decoding error: unknown field "memorySwap.swap"`)
}

func TestKubeletExitsOnInvalidEvictionThresholds(t *testing.T) {
	for text, want := range map[string]string{ // any order: each test case is independent
		"evictionHard: {memory.available: 100Mi, nodefs.available: 10%}": "",
		"evictionHard: {memory.available: 5zz}":                          resource.ErrFormatWrong.Error(),
		"evictionHard: {pid.available: -1k}": "eviction threshold " +
			"pid.available must be positive: -1k",
		"evictionHard: {memory.available: x%}":  `strconv.ParseFloat: parsing "x": invalid syntax`,
		"evictionHard: {memory.availabel: 5Mi}": "unsupported eviction signal memory.availabel",
		"evictionSoft: {memory.available: 5Mi}": "failed to create kubelet: grace period must be specified for the soft " +
			"eviction threshold memory.available",
	} {
		_, err := loadConfig(newProcessWithConfig(t, packages.KubeletConfigYAML+text+"\n"), []string{"--config=/config"}, api.ReleaseOf(36))
		if want == "" {
			assert.NoError(t, err, text)
			continue
		}
		assert.EqualError(t, err, "failed to run Kubelet: "+want, text)
	}
}

// The kubelet dials the endpoint from its flag or configuration file. A bare path is accepted, and /var/run equals
// /run.
func TestKubeletExitsOnWrongRuntimeEndpoint(t *testing.T) {
	const nobody = "validate service connection: validate CRI v1 runtime API for endpoint %q: rpc error: code = " +
		`Unavailable desc = connection error: desc = "transport: Error while dialing: dial unix %s: connect: ` +
		"no such file or directory\""
	for endpoint, want := range map[string]string{ // any order: each test case is independent
		"": "",
		"unix:///var/run/containerd/containerd.sock": "",
		"/run/containerd/containerd.sock":            "",
		"unix:///run/nope.sock":                      fmt.Sprintf(nobody, "unix:///run/nope.sock", "/run/nope.sock"),
		"unix://run/containerd/containerd.sock": fmt.Sprintf(nobody, "unix://run/containerd/containerd.sock",
			"/containerd/containerd.sock"),
		"http:///run/containerd/containerd.sock": `protocol "http" not supported`,
	} {
		p := newProcessWithConfig(t, packages.KubeletConfigYAML+"containerRuntimeEndpoint: "+strconv.Quote(endpoint)+"\n")
		c, err := loadConfig(p, []string{"--config=/config"}, api.ReleaseOf(36))
		require.NoError(t, err)
		err = c.checkEndpoints()
		if want == "" {
			assert.NoError(t, err, endpoint)
			continue
		}
		assert.EqualError(t, err, want)
	}
	b := newFixture(t, 1)
	b.kubeletArgs = append(b.kubeletArgs, "--container-runtime-endpoint=unix:///run/nope.sock")
	b.startKubelet()
	b.runFor(time.Second)
	assert.False(t, b.kubelet.Alive())
	words := b.machine.ProgramExitErrors("kubelet")
	require.NotEmpty(t, words)
	assert.Equal(t, "failed to run Kubelet: "+fmt.Sprintf(nobody, "unix:///run/nope.sock", "/run/nope.sock"),
		words[len(words)-1].Line.String())
}

// newProcessWithConfig returns a process on a machine whose /config file contains text.
func newProcessWithConfig(t *testing.T, text string) *hardware.Process {
	k := sim.New(1)
	t.Cleanup(k.Close)
	m := hardware.New(k, hardware.NetworkConfig{}).AddMachine(hardware.MachineSpec{Name: "a"})
	require.NoError(t, m.Disk().WriteFileSync("/config", []byte(text)))
	m.PowerOn()
	return m.StartProcess("kubelet", func(*hardware.Process) {})
}
