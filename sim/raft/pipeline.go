package raft

import (
	"time"

	"github.com/dustin/go-humanize"
	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/raft/logline"
)

// Models rafthttp's pipeline and snapshot sender (server/etcdserver/api/rafthttp: pipeline.go, snapshot_sender.go,
// v3.6), which post each message to a peer on a separate connection. Leaves out: the pipeline's 64-message buffer;
// messages beyond its four connections are dropped and reported to raft.

// connPerPipeline is the number of messages that the pipeline posts to a peer concurrently (rafthttp/pipeline.go,
// v3.6).
const connPerPipeline = 4

// postMessage sends a message through the pipeline, for use when there is no stream.
func (p *peerTransport) postMessage(x *peer, m *pb.Message) {
	s := p.server
	if x.postsInFlight >= connPerPipeline || len(x.urls) == 0 {
		s.raftNode.ReportUnreachable(x.id)
		return
	}
	x.postsInFlight++
	post := &messagePost{m, s.cluster.id, s.config.AdvertisePeerURLs}
	p.post(x.urls[x.nextURL%len(x.urls)], post, func(answer any, err error) {
		defer s.recoverRaftPanic()
		x.postsInFlight--
		if _, ok := answer.(*peerPostAck); !ok || err != nil {
			s.raftNode.ReportUnreachable(x.id)
			s.processPendingReadys()
		}
	})
}

func (p *peerTransport) handleMessagePost(c *hardware.Conn, post *messagePost) {
	s := p.server
	if post.cluster != s.cluster.id || post.message.GetTo() != s.id {
		c.Send(s.rejectPeer(412))
		return
	}
	c.Send(&peerPostAck{})
	if from := post.message.GetFrom(); p.findPeerOrRemote(from) == nil && !s.cluster.removed[from] {
		p.remotes = append(p.remotes, &peer{id: from, urls: post.urls, activeSince: -1})
	}
	p.process(post.message)
}

// findPeerOrRemote returns the peer or remote with the given ID, or nil if there is none. A remote is a sender that this member
// does not know; replies to it go through the pipeline (rafthttp/remote.go). This is how a member that has lost its
// data catches up.
func (p *peerTransport) findPeerOrRemote(id uint64) *peer {
	if x := p.find(id); x != nil {
		return x
	}
	for _, x := range p.remotes {
		if x.id == id && !p.server.cluster.removed[id] {
			return x
		}
	}
	return nil
}

// post sends one request on a new connection and calls done with the response or an error.
func (p *peerTransport) post(url string, msg any, done func(any, error)) {
	s := p.server
	postToPeerURL(s.process, url, s.config.ElectionTimeout+baseDialTimeout, s.withPeerHello(url, msg), done)
}

// postToPeerURL dials url, sends one message and calls done with the response, or with an error if the timeout expires.
func postToPeerURL(process *hardware.Process, url string, timeout time.Duration, msg any, done func(any, error)) {
	var conn *hardware.Conn
	answered := false
	finish := func(answer any, err error) {
		if answered {
			return
		}
		answered = true
		if conn != nil {
			conn.Close()
		}
		done(answer, err)
	}
	deadline := process.Scope().After(timeout, "post", func() { finish(nil, sim.ErrTimeout) })
	process.Dial(url, timeout, func(c *hardware.Conn, err error) {
		if err != nil {
			deadline.Stop()
			finish(nil, err)
			return
		}
		if answered {
			c.Close()
			return
		}
		conn = c
		c.OnClose(func(err error) {
			deadline.Stop()
			finish(nil, err)
		})
		c.OnMessage(func(answer any) {
			deadline.Stop()
			if failed, ok := answer.(*handshakeFailure); ok {
				finish(nil, failed.err)
				return
			}
			finish(answer, nil)
		})
		c.Send(msg)
	})
}

// postSnapshot sends the current database to a lagging peer, replacing the snapshot metadata in raft's message.
func (p *peerTransport) postSnapshot(x *peer, m *pb.Message) {
	s := p.server
	db := s.database()
	m.Snapshot = &pb.Snapshot{Metadata: db.metadata()}
	s.log.info("rafthttp/snapshot_sender.go:82", "sending database snapshot", "snapshot-index", db.index,
		"remote-peer-id", logline.FormatID(x.id), "bytes", db.Size(), "size", humanize.Bytes(uint64(db.Size())))
	if len(x.urls) == 0 {
		s.raftNode.ReportSnapshot(x.id, etcdraft.SnapshotFailure)
		return
	}
	transfer := time.Duration(db.Size()) * time.Second / snapshotBandwidth
	s.scope.After(transfer, "snapshot transfer", func() {
		p.post(x.urls[0], &snapshotPost{m, db, s.cluster.id}, func(answer any, err error) {
			defer s.recoverRaftPanic()
			status := etcdraft.SnapshotFinish
			if _, ok := answer.(*peerPostAck); !ok || err != nil {
				status = etcdraft.SnapshotFailure
				s.raftNode.ReportUnreachable(x.id)
			}
			s.raftNode.ReportSnapshot(x.id, status)
			s.processPendingReadys()
		})
	})
}

func (p *peerTransport) handleSnapshotPost(c *hardware.Conn, post *snapshotPost) {
	s := p.server
	if post.cluster != s.cluster.id {
		c.Send(s.rejectPeer(412))
		return
	}
	s.log.info("rafthttp/http.go:296", "received and saved database snapshot", "local-member-id", logline.FormatID(s.id),
		"remote-snapshot-sender-id", logline.FormatID(post.message.GetFrom()), "incoming-snapshot-index", post.db.index,
		"incoming-snapshot-size-bytes", post.db.Size())
	s.incomingSnapshot = post.db
	p.process(post.message)
	c.Send(&peerPostAck{})
}
