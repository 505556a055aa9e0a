package observer

import (
	"strings"

	"ksim/internal/report/film"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// describeEtcdMessage describes a message to, from or between etcd members, and reports whether it is one.
func (o *Observer) describeEtcdMessage(m *message, sent *hardware.Message, end *connectionEnd) bool {
	wire := raft.WireMessageOf(sent.Payload)
	m.callID = wire.CallID
	switch {
	case wire.Raft != nil:
		_, member, _ := sent.From.Owner()
		o.describeRaftMessage(m, wire.Raft, member)
		if sent.WouldArriveAt != 0 {
			describeRedundantAck(m)
		}
	case wire.Request != nil:
		o.describeEtcdRequest(m, wire.Request)
		o.beginExchange(m)
		m.awaitsReply = true
	case wire.Canceled:
		m.isCancellation = true
	case wire.MoreFollow:
		response, isWatch := wire.Response.(*raft.WatchResponse)
		if !isWatch || len(response.Events) == 0 {
			return false
		}
		o.describeEtcdWatchEvent(m, response.Events)
	case wire.IsResponse:
		if end.matchResponse(m) == nil {
			return false
		}
		describeEtcdResponse(m, wire.Response, wire.Err)
	default:
		return false
	}
	return true
}

// The verbs of requests to etcd, as in etcdctl.
const (
	verbGet    = "get"
	verbPut    = "put"
	verbDelete = "del"
	verbWatch  = "watch"
)

func (o *Observer) describeEtcdRequest(m *message, request any) {
	m.Kind = film.EtcdRequest
	verb, key := operationOf(request)
	m.Verb = verb
	typed := isCommandLineClient(m.connection.path[0].Name())
	if key == nil {
		m.Label = labelOfEtcdCall(request)
		if typed {
			m.Lens = film.LensWrite
		}
		return
	}
	writes := verb == verbPut || verb == verbDelete
	what := string(key)
	if ref, isObject := o.objects.objectAtEtcdKey(what); isObject {
		m.Object = ref.traceName()
		m.setObjectLabel(wordForVerb(verb)+" ", ref, "")
		if writes {
			m.Lens = o.objects.lensOfChange(ref)
		} else if ref.isLock() {
			m.Lens = film.LensLeases
		}
	} else {
		m.Label = wordForVerb(verb) + " " + what
	}
	if typed {
		m.Lens = film.LensWrite
	}
	if writes {
		m.write = &etcdWrite{object: m.Object, lens: m.Lens, cause: m.CauseEventID, sentAt: m.sentAt}
	}
}

func wordForVerb(verb string) string {
	switch verb {
	case verbGet:
		return "read"
	case verbPut:
		return "store"
	case verbDelete:
		return "delete"
	}
	return verb
}

// operationOf returns what a request does, and to which key. For a transaction, that is its first operation on success. The
// key is nil if the request is not about keys.
func operationOf(request any) (verb string, key []byte) {
	switch r := request.(type) {
	case *raft.RangeRequest:
		return verbGet, r.Key
	case *raft.PutRequest:
		return verbPut, r.Key
	case *raft.DeleteRangeRequest:
		return verbDelete, r.Key
	case *raft.WatchRequest:
		return verbWatch, r.Key
	case *raft.TxnRequest:
		for _, op := range r.Success {
			switch {
			case op.Put != nil:
				return operationOf(op.Put)
			case op.DeleteRange != nil:
				return operationOf(op.DeleteRange)
			case op.Range != nil:
				return operationOf(op.Range)
			}
		}
	}
	return "", nil
}

// labelOfEtcdCall returns the label of a request that is not about keys.
func labelOfEtcdCall(request any) string {
	switch request.(type) {
	case *raft.MemberListRequest:
		return "list members"
	case *raft.MemberAddRequest:
		return "add member"
	case *raft.MemberRemoveRequest:
		return "remove member"
	case *raft.MemberPromoteRequest:
		return "promote member"
	case *raft.MemberUpdateRequest:
		return "update member"
	case *raft.MoveLeaderRequest:
		return "move leader"
	case *raft.StatusRequest:
		return "status"
	case *raft.SnapshotRequest:
		return "save snapshot"
	case *raft.DefragmentRequest:
		return "defragment"
	case *raft.CompactionRequest:
		return "compact"
	case *raft.AlarmRequest:
		return "alarms"
	case *raft.LeaseGrantRequest:
		return "grant etcd lease"
	}
	return "request"
}

func describeEtcdResponse(m *message, response any, err error) {
	m.Kind = film.EtcdResponse
	m.attachWrite(m.write)
	txn, isTxn := response.(*raft.TxnResponse)
	switch {
	case err != nil:
		m.Failed = true
		_, text, found := strings.Cut(err.Error(), "etcdserver: ")
		m.Label = "error"
		if found {
			m.Label = text
		}
	case isTxn && !txn.Succeeded:
		m.Failed = true
		m.Label = "conflict"
	case m.write != nil:
		m.write.succeeded = true
		m.Label = "committed"
	default:
		m.Label = "OK"
	}
}

// describeEtcdWatchEvent fills in m for a batch of events that an etcd member sends to a watcher. Only the first event is described.
func (o *Observer) describeEtcdWatchEvent(m *message, events []raft.Event) {
	first := &events[0]
	change := api.Modified
	switch {
	case first.Type == raft.EventDelete:
		change = api.Deleted
	case first.IsCreate():
		change = api.Added
	}
	m.Kind = film.WatchEvent
	m.Verb = string(change)
	key := first.Kv.Name()
	if ref, isObject := o.objects.objectAtEtcdKey(key); isObject {
		m.Object = ref.traceName()
		m.setChangeLabel(ref, change)
	} else {
		m.Label = key + " " + pastTense(change)
	}
	if w, found := o.writes.byRevision.get(first.Kv.ModRevision); found && w.object == m.Object {
		w.succeeded = true
		m.attachWrite(w)
		m.Lens = w.lens
	}
}
