package integration_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// callEtcd sends one gRPC message to the first member over a new connection, and reads the first response.
func (s *servedSession) callEtcd(t *testing.T, method string, request, response proto.Message) {
	env := map[string]string{}
	for _, variable := range s.ClientConfig.EtcdctlEnv {
		name, value, _ := strings.Cut(variable, "=")
		env[name] = value
	}
	own, err := tls.LoadX509KeyPair(env["ETCDCTL_CERT"], env["ETCDCTL_KEY"])
	require.NoError(t, err)
	ca, err := os.ReadFile(env["ETCDCTL_CACERT"])
	require.NoError(t, err)
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{own}}
	config.RootCAs.AppendCertsFromPEM(ca)
	client := &http.Client{Transport: &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: config}}
	defer client.CloseIdleConnections()

	message, err := proto.Marshal(request)
	require.NoError(t, err)
	prefix := binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message)))
	member, _, _ := strings.Cut(env["ETCDCTL_ENDPOINTS"], ",")
	s.serveDuringClientCall(func() {
		answer, err := client.Post(member+"/etcdserverpb."+method, "application/grpc", bytes.NewReader(append(prefix, message...)))
		require.NoError(t, err)
		defer answer.Body.Close()
		var head [5]byte
		_, err = io.ReadFull(answer.Body, head[:])
		require.NoError(t, err)
		body := make([]byte, binary.BigEndian.Uint32(head[1:]))
		_, err = io.ReadFull(answer.Body, body)
		require.NoError(t, err)
		require.NoError(t, proto.Unmarshal(body, response))
	})
}

func TestEtcdWatchFromAnAbandonedFutureIsCompacted(t *testing.T) {
	l := newServedSession(t)
	cancelReason := func(key string, revision int64) string {
		var response pb.WatchResponse
		create := &pb.WatchCreateRequest{Key: []byte(key), StartRevision: revision}
		l.callEtcd(t, "Watch/Watch", &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}, &response)
		return response.CancelReason
	}
	var put pb.PutResponse
	l.callEtcd(t, "KV/Put", &pb.PutRequest{Key: []byte("ghost")}, &put)
	next := put.Header.Revision + 1
	assert.Empty(t, cancelReason("ghost", next))
	l.session.Undo()
	l.DeliverClientMessages()

	assert.Contains(t, cancelReason("ghost", next), "compacted")
	assert.Contains(t, cancelReason("ghost", next), "compacted", "a retry without a read")
	assert.Empty(t, cancelReason("ghost", 0))
	assert.Empty(t, cancelReason("other", next))
	var read pb.RangeResponse
	l.callEtcd(t, "KV/Range", &pb.RangeRequest{Key: []byte("ghost")}, &read)
	assert.Empty(t, cancelReason("ghost", read.Header.Revision+1))
}
