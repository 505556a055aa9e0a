package etcdapi

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protowire"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/gateway"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// The tests in test/integration run the real etcdctl. The tests here cover requests that etcdctl does not send.

// encodeProtoFields encodes a protobuf message from pairs of field number and value. A value is an int or a string, which may be a
// nested message.
func encodeProtoFields(pairs ...any) string {
	var b []byte
	for i := 0; i < len(pairs); i += 2 {
		number := protowire.Number(pairs[i].(int))
		if n, ok := pairs[i+1].(int); ok {
			b = protowire.AppendVarint(protowire.AppendTag(b, number, protowire.VarintType), uint64(n))
		} else {
			b = protowire.AppendString(protowire.AppendTag(b, number, protowire.BytesType), pairs[i+1].(string))
		}
	}
	return string(b)
}

// fixture is a three-member etcd cluster with a client connected to the first member.
type fixture struct {
	t              *testing.T
	kernel         *sim.Kernel
	machines       []*hardware.Machine
	members        []*hardware.Process
	clients        *gateway.Clients
	connectedCount int                 // number of Connected notifications received
	responses      []*recordedResponse // indexed by call number minus 1
}

type recordedResponse struct {
	call     int
	code     int      // HTTP status code
	messages []string // gRPC messages, with their response headers stripped
	status   string   // gRPC status code and message; "" while the call is open
}

func newFixture(t *testing.T, running int) *fixture {
	r := &fixture{t: t, kernel: sim.New(1)}
	t.Cleanup(r.kernel.Close)
	dc := hardware.New(r.kernel, hardware.NetworkConfig{Latency: 500 * time.Microsecond, Jitter: time.Millisecond})
	for _, name := range []string{"m0", "m1", "m2", "admin"} {
		r.machines = append(r.machines, dc.AddMachine(hardware.MachineSpec{Name: name, FsyncLatency: time.Millisecond}))
		r.machines[len(r.machines)-1].PowerOn()
	}
	r.runFor(time.Second)
	for range running {
		r.startMember()
	}
	r.runFor(3 * time.Second)
	r.clients = gateway.New(r.machines[3],
		map[string]gateway.ProtocolFunc{gateway.EtcdAPI: Protocol(api.ReleaseOf(api.DefaultMinor), true)})
	r.clients.Transport = r
	r.deliverClientMessage(&gateway.ClientMessage{Action: gateway.ActionConnect, API: gateway.EtcdAPI, Address: "m0:2379"})
	return r
}

func (f *fixture) startMember() {
	m := f.machines[len(f.members)]
	f.members = append(f.members, m.StartProcess("etcd", func(p *hardware.Process) {
		raft.Main(p, strings.Fields(strings.ReplaceAll("--name=NAME --data-dir=/etcd --max-request-bytes=100000 "+
			"--auto-tls --peer-auto-tls --listen-peer-urls=https://0.0.0.0:2380 --listen-client-urls=https://0.0.0.0:2379 "+
			"--advertise-client-urls=https://NAME:2379 --initial-advertise-peer-urls=https://NAME:2380 "+
			"--initial-cluster=m0=https://m0:2380,m1=https://m1:2380,m2=https://m2:2380", "NAME", m.Name)))
	}))
}

func (f *fixture) Connected(int, error)                            { f.connectedCount++ }
func (f *fixture) ConnectionLost(int, error)                       { f.connectedCount = 0 }
func (f *fixture) WriteHeader(_, call, code int, _ gateway.Header) { f.responses[call-1].code = code }

func (f *fixture) Write(_, call int, data []byte) {
	if number, _, n := protowire.ConsumeField(data); number == 1 && n > 0 {
		data = data[n:]
	}
	f.responses[call-1].messages = append(f.responses[call-1].messages, string(data))
}

func (f *fixture) EndResponse(_, call int, trailer gateway.Header, _ error) {
	f.responses[call-1].status = strings.TrimSpace(trailer.Get("Grpc-Status") + " " + trailer.Get("Grpc-Message"))
}

func (f *fixture) runFor(d time.Duration) {
	require.NoError(f.t, f.kernel.RunUntil(f.kernel.Now().Add(d)))
}

func (f *fixture) deliverClientMessage(m *gateway.ClientMessage) {
	m.Connection = 1
	f.machines[3].Scope().After(0, "client", func() { f.clients.Receive(m) })
	f.runFor(20 * time.Millisecond)
}

func (f *fixture) request(m *gateway.ClientMessage) *recordedResponse {
	a := &recordedResponse{call: len(f.responses) + 1}
	f.responses = append(f.responses, a)
	m.Action = gateway.ActionRequest
	m.Call = a.call
	f.deliverClientMessage(m)
	return a
}

// startCall starts a call. metadata holds alternating names and values.
func (f *fixture) startCall(method string, metadata ...string) *recordedResponse {
	header := gateway.Header{"Content-Type": {"application/grpc"}}
	for i := 0; i < len(metadata); i += 2 {
		header[metadata[i]] = metadata[i+1 : i+2]
	}
	return f.request(&gateway.ClientMessage{Method: "POST", URL: "/etcdserverpb." + method, Header: header, HasStreamingBody: true})
}

// send sends a message on a call and returns the messages received since the last takeMessages.
func (f *fixture) send(to *recordedResponse, message string) []string {
	f.deliverClientMessage(&gateway.ClientMessage{Action: gateway.ActionSendBody, Call: to.call, Body: message})
	return to.takeMessages()
}

func (r *recordedResponse) takeMessages() (messages []string) {
	messages, r.messages = r.messages, nil
	return messages
}

func (f *fixture) call(method, message string, metadata ...string) *recordedResponse {
	a := f.startCall(method, metadata...)
	f.deliverClientMessage(&gateway.ClientMessage{Action: gateway.ActionSendBody, Call: a.call, Body: message})
	f.runFor(150 * time.Millisecond)
	return a
}

// mustCall makes a call that must succeed and returns its response.
func (f *fixture) mustCall(method, message string, metadata ...string) string {
	f.t.Helper()
	a := f.call(method, message, metadata...)
	require.Equal(f.t, "0", a.status, method)
	return a.messages[0]
}

func (f *fixture) describeClientWait() string {
	forAnswer, forChange := f.clients.AnyWaiting(0)
	return fmt.Sprint(forAnswer, forChange)
}

func TestNestedTransactionReportsRevisionOfEachOperation(t *testing.T) {
	r := newFixture(t, 3)
	r.mustCall("KV/Put", encodeProtoFields(1, "a", 2, "x"))
	get, put := encodeProtoFields(1, encodeProtoFields(1, "a")), encodeProtoFields(2, encodeProtoFields(1, "a", 2, "y"))
	allAtVersion1 := encodeProtoFields(3, "a", 4, 1, 64, "z")
	got := r.mustCall("KV/Txn", encodeProtoFields(2, get, 2, encodeProtoFields(4, encodeProtoFields(1, allAtVersion1, 2, put)), 2, get))
	assert.Equal(t, encodeProtoFields(2, 1,
		3, encodeProtoFields(1, encodeProtoFields(1, encodeProtoFields(3, 2), 2, encodeProtoFields(1, "a", 2, 2, 3, 2, 4, 1, 5, "x"), 4, 1)),
		3, encodeProtoFields(4, encodeProtoFields(1, "", 2, 1, 3, encodeProtoFields(2, encodeProtoFields(1, encodeProtoFields(3, 3))))),
		3, encodeProtoFields(1, encodeProtoFields(1, encodeProtoFields(3, 3), 2, encodeProtoFields(1, "a", 2, 2, 3, 3, 4, 2, 5, "y"), 4, 1))), got)
}

func TestOneStreamCarriesSeveralWatches(t *testing.T) {
	r := newFixture(t, 3)
	s := r.startCall("Watch/Watch")
	create := func(fields ...any) []string { return r.send(s, encodeProtoFields(1, encodeProtoFields(fields...))) }
	refused := func(reason string) []string { return []string{encodeProtoFields(2, -1, 3, 1, 4, 1, 6, reason)} }
	assert.Equal(t, []string{encodeProtoFields(2, 1, 3, 1)}, create(1, "a", 2, "b", 5, "\x01", 7, 1), "its own ID, no deletions")
	assert.Equal(t, "false false", r.describeClientWait())
	assert.Equal(t, []string{encodeProtoFields(3, 1)}, create(1, "a", 5, 0, 6, 1), "no puts, with previous values")
	assert.Equal(t, "false true", r.describeClientWait())
	assert.Equal(t, []string{encodeProtoFields(2, 2, 3, 1)}, create(1, "other"), "ID 1 is taken")
	assert.Equal(t, refused("mvcc: duplicate watch ID provided on the WatchStream"), create(1, "a", 7, 2))
	assert.Equal(t, refused("mvcc: watcher range is empty"), create(1, "b", 2, "a"))

	kv := encodeProtoFields(1, "a", 2, 2, 3, 2, 4, 1, 5, "x")
	r.mustCall("KV/Put", encodeProtoFields(1, "a", 2, "x"))
	r.mustCall("KV/DeleteRange", encodeProtoFields(1, "a"))
	assert.Equal(t, []string{encodeProtoFields(2, 1, 11, encodeProtoFields(2, kv)), encodeProtoFields(11, encodeProtoFields(1, 1, 2, encodeProtoFields(1, "a", 3, 3), 3, kv))}, s.takeMessages())
	assert.Equal(t, []string{encodeProtoFields(2, -1)}, r.send(s, encodeProtoFields(3, "")), "one progress report for all")
	assert.Equal(t, []string{encodeProtoFields(2, 1, 4, 1)}, r.send(s, encodeProtoFields(2, encodeProtoFields(1, 1))))
	r.mustCall("KV/Put", encodeProtoFields(1, "a", 2, "y"))
	assert.Empty(t, s.takeMessages())

	r.mustCall("KV/Compact", encodeProtoFields(1, 4))
	create(1, "a", 3, 2)
	assert.Equal(t, "true false", r.describeClientWait(), "time must pass until the past has been sent")
	r.runFor(time.Second)
	assert.Equal(t, []string{encodeProtoFields(2, 3, 4, 1, 5, 4)}, s.takeMessages())
	assert.Empty(t, r.send(s, encodeProtoFields(3, "")), "no progress while a watch is behind")

	member := r.members[0].ObservableState().(*raft.Server)
	assert.Equal(t, 2, member.WatcherCount())
	r.deliverClientMessage(&gateway.ClientMessage{Action: gateway.ActionCancel, Call: s.call})
	assert.Zero(t, member.WatcherCount())
}

func TestLargeWatchResponseIsFragmented(t *testing.T) {
	r := newFixture(t, 3)
	for range 8 {
		r.mustCall("KV/Put", encodeProtoFields(1, "a", 2, strings.Repeat("x", 90_000)))
	}
	s := r.startCall("Watch/Watch")
	r.send(s, encodeProtoFields(1, encodeProtoFields(1, "a", 3, 1, 8, 1)))
	r.runFor(time.Second)
	require.Len(t, s.messages, 2)
	for i, events := range []int{6, 2} {
		assert.Equal(t, events, len(s.messages[i])/90_000)
		assert.Equal(t, i == 0, strings.HasPrefix(s.messages[i], encodeProtoFields(7, 1)))
	}
}

func TestRequireLeaderCallsFailWithoutLeader(t *testing.T) {
	r := newFixture(t, 3)
	const noLeader = "14 etcdserver: no leader"
	watch, keepAlive := r.startCall("Watch/Watch", "Hasleader", "true"), r.startCall("Lease/LeaseKeepAlive", "Hasleader", "true")
	patient := r.startCall("Watch/Watch")
	r.members[1].Signal(hardware.SIGKILL)
	r.members[2].Signal(hardware.SIGKILL)
	r.runFor(6 * time.Second)
	assert.Equal(t, []string{noLeader, noLeader, ""}, []string{watch.status, keepAlive.status, patient.status})
	serializable := encodeProtoFields(1, "a", 7, 1)
	assert.Equal(t, noLeader, r.call("KV/Range", serializable, "Hasleader", "true").status)
	r.mustCall("KV/Range", serializable)
	health := r.request(&gateway.ClientMessage{Method: "GET", URL: "/health"})
	assert.Equal(t, 503, health.code)
	assert.Equal(t, []string{`{"health":"false","reason":"RAFT NO LEADER"}` + "\n"}, health.messages)
}

func TestHandshakeWaitsUntilTheMemberServes(t *testing.T) {
	r := newFixture(t, 1)
	r.runFor(5 * time.Second)
	assert.Zero(t, r.connectedCount)
	assert.Equal(t, "true false", r.describeClientWait())
	r.startMember()
	r.runFor(10 * time.Second)
	assert.Equal(t, 1, r.connectedCount)
	for number := 2; number <= 20; number++ { // the member's greeting may arrive before or after the dial completes
		r.clients.Receive(&gateway.ClientMessage{Action: gateway.ActionConnect, Connection: number, API: gateway.EtcdAPI,
			Address: "m0:2379"})
	}
	r.runFor(time.Second)
	assert.Equal(t, 20, r.connectedCount)
}

func TestRejectedRequestsReportTheReason(t *testing.T) {
	r := newFixture(t, 3)
	for _, c := range [][3]string{
		{"KV/Other", "", "12 ksim does not model /etcdserverpb.KV/Other"},
		{"Auth/AuthEnable", "",
			"12 ksim does not model etcd's users and roles (Auth/AuthEnable); use only the client certificate"},
		{"KV/RangeStream", "", "12 unknown method RangeStream for service etcdserverpb.KV"},
		{"KV/Range", encodeProtoFields(1, "a", 5, 256), "3 etcdserver: invalid sort option"},
		{"KV/Range", encodeProtoFields(1, "truncated")[:4],
			"13 grpc: error unmarshalling request: proto: cannot parse invalid wire-format data"},
		{"KV/Put", encodeProtoFields(1, "a", 2, strings.Repeat("x", 200_000)), "3 etcdserver: request is too large"},
		{"KV/Put", strings.Repeat("x", 700_000), "8 grpc: received message larger than max (700000 vs. 624288)"},
		{"Maintenance/Downgrade", encodeProtoFields(1, 1, 2, "3.5"), "12 ksim does not model enabling a downgrade"},
		{"Maintenance/Downgrade", encodeProtoFields(2, "3.4"), "3 etcdserver: invalid downgrade target version"},
	} {
		assert.Equal(t, c[2], r.call(c[0], c[1]).status)
	}
}

func TestCorruptAlarmStopsWrites(t *testing.T) {
	r := newFixture(t, 3)
	for range 2 {
		assert.Equal(t, encodeProtoFields(2, encodeProtoFields(1, 5, 2, 2)), r.mustCall("Maintenance/Alarm", encodeProtoFields(1, 1, 2, 5, 3, 2)))
	}
	assert.Equal(t, "15 etcdserver: corrupt cluster", r.call("KV/DeleteRange", encodeProtoFields(1, "a")).status)
	r.mustCall("KV/Range", encodeProtoFields(1, "a"))
	r.mustCall("Maintenance/Alarm", encodeProtoFields(1, 2, 2, 5, 3, 2))
	r.mustCall("KV/DeleteRange", encodeProtoFields(1, "a"))
}

// randomMessage returns a random protobuf message. It uses few distinct keys and numbers, so that many requests are
// valid.
func randomMessage(random *rand.Rand, depth int) (message string) {
	for range random.IntN(4) {
		values := []any{0, 1, 2, 3, -1, 1 << 62, "", "a", "b", "\x00", "https://m9:2380"}
		value := values[random.IntN(len(values))]
		if depth > 0 && random.IntN(2) == 0 {
			value = encodeProtoFields(1, "a") + randomMessage(random, depth-1)
		}
		message += encodeProtoFields(1+random.IntN(1+random.IntN(8)), value)
	}
	return message
}

func TestRandomRequestsDoNotCrashOrDependOnPeer(t *testing.T) {
	methods := strings.Fields("KV/Range KV/Put KV/DeleteRange KV/Txn KV/Txn KV/Txn KV/Compact Watch/Watch " +
		"Lease/LeaseGrant Lease/LeaseRevoke Lease/LeaseKeepAlive Lease/LeaseTimeToLive Lease/LeaseLeases " +
		"Cluster/MemberAdd Cluster/MemberUpdate Cluster/MemberRemove Cluster/MemberPromote Maintenance/Hash " +
		"Maintenance/HashKV Maintenance/Downgrade Maintenance/MoveLeader")
	run := func(withPeer bool) string {
		r, random := newFixture(t, 3), rand.New(rand.NewPCG(1, 2))
		if !withPeer {
			r.clients.Transport = nil
		}
		for range 2000 {
			a := r.startCall(methods[random.IntN(len(methods))])
			r.send(a, randomMessage(random, 2))
			r.deliverClientMessage(&gateway.ClientMessage{Action: gateway.ActionCancel, Call: a.call})
		}
		for _, member := range r.members {
			assert.True(t, member.Alive())
		}
		return r.kernel.Trace().Digest()
	}
	assert.Equal(t, run(true), run(false))
}

func TestAValueThatAPIServersCannotReadIsRefused(t *testing.T) {
	r := newFixture(t, 3)
	const refusal = "12 ksim does not show API servers with an object that they cannot read"
	put := encodeProtoFields(1, "/registry/pods/default/web", 2, "garbage")
	assert.Contains(t, r.call("KV/Put", put).status, refusal)
	assert.Contains(t, r.call("KV/Txn", encodeProtoFields(2, encodeProtoFields(4, encodeProtoFields(3, encodeProtoFields(2, put))))).status, refusal)
	assert.Contains(t, fmt.Sprint(r.kernel.Notices()), "an object that they cannot read")
	r.mustCall("KV/Put", encodeProtoFields(1, "/mine/pods/default/web", 2, "garbage"))
}
