package experiment

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// enterNetworkNamespace gives the test's goroutine, and the programs that it starts, a network of their own with only a loopback
// interface. It skips the test if that is not possible, or if iptables does not work there.
func enterNetworkNamespace(t *testing.T) {
	runtime.LockOSThread() // Never unlocked, so that the thread and its namespace end with the test.
	if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
		t.Skipf("it needs root for a network namespace: %v", err)
	}
	if err := exec.Command("sh", "-c", "ip link set lo up && iptables -w -t mangle -L -n").Run(); err != nil {
		t.Skipf("it needs ip and iptables: %v", err)
	}
}

// tryConnection connects from an address to a new listener, and says how that ended: "accepted", "refused" or "timeout".
func tryConnection(t *testing.T, from, to string, timeout time.Duration) string {
	listener, err := net.Listen("tcp", to)
	require.NoError(t, err)
	defer listener.Close()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}, Timeout: timeout}
	conn, err := dialer.Dial("tcp", listener.Addr().String())
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return "refused"
	case os.IsTimeout(err):
		return "timeout"
	}
	require.NoError(t, err)
	conn.Close()
	return "accepted"
}

func TestLinkFaultsActOnARealKernelAsTheyDoInKsim(t *testing.T) {
	t.Parallel()
	const host, peer, bystander = "127.0.0.1", "127.0.0.2", "127.0.0.3"
	for _, c := range []struct{ fault, toPeer, fromPeer string }{
		{"drop_link " + peer + " both", "timeout", "timeout"},
		{"drop_link " + peer + " out", "timeout", "timeout"},
		{"reject_link " + peer + " both", "refused", "refused"},
		{"reject_link " + peer + " out", "refused", "timeout"},
		{"reject_link " + peer + " in", "timeout", "refused"},
	} {
		t.Run(c.fault, func(t *testing.T) {
			t.Parallel()
			enterNetworkNamespace(t)
			expect := func(want, from, to string) {
				timeout := time.Minute // long enough for a busy machine
				if want == "timeout" {
					timeout = 200 * time.Millisecond
				}
				assert.Equal(t, want, tryConnection(t, from, to, timeout), "from %s to %s", from, to)
			}
			notes := t.TempDir()
			// getent does not resolve IPv4 addresses on a machine that has none but its loopback's.
			output, err := runOnHost(t, notes, `address() { echo "$1"; }; `+c.fault)
			require.NoError(t, err, output)
			expect(c.toPeer, host, peer+":0")
			expect(c.fromPeer, peer, host+":0")
			expect("accepted", peer, host+":22")
			expect("accepted", host, bystander+":0")

			output, err = runOnHost(t, notes, "undo '*'")
			require.NoError(t, err, output)
			expect("accepted", host, peer+":0")
			expect("accepted", peer, host+":0")
		})
	}
}
