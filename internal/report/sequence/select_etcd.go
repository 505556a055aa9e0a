package sequence

import (
	"slices"

	"ksim/internal/report/film"
	"ksim/sim"
)

// maxWriteSeconds is how long before or after its trace event the messages of a write are looked for, in seconds. It is the
// default of the API server's --request-timeout.
const maxWriteSeconds = 60

// selectWrite selects the API request that made a write, given the write's trace event. It does nothing for other events. It also selects
// the write's messages to, within and from etcd if s.verbose is set, or if follow is set and no write has been followed yet.
func (s *rowSelector) selectWrite(event uint64, follow bool) {
	written := s.timeOf(s.run.EventByID(sim.EventID(event)))
	carriers := s.log.between(written-maxWriteSeconds, written+maxWriteSeconds).where(func(m *film.Message) bool { return m.WriteEventID == event })
	request := firstMessage(carriers, hasKind(film.APIRequest))
	if _, chosen := s.remarks[request]; request == nil || chosen {
		return
	}
	store := firstMessage(carriers, hasKind(film.EtcdRequest))
	stored := firstMessage(carriers, hasKind(film.EtcdResponse))
	if store == nil || stored == nil || !s.verbose && (s.hasFollowedEtcdWrite || !follow) {
		s.includeWithRemark(request, "stored in etcd")
		return
	}
	s.hasFollowedEtcdWrite = true
	s.includeMessages(request, store, firstMessage(carriers, hasKind(film.RaftProposal)), stored, firstMessage(carriers, hasKind(film.APIResponse)))
	s.selectReplication(store, stored)
}

// selectReplication selects the Raft messages that replicated a write before it was acknowledged. store and stored are the write's etcd
// request and response. Messages are matched by log index, because one message may carry several writes.
func (s *rowSelector) selectReplication(store, stored *film.Message) {
	type link struct {
		kind     film.MessageKind
		from, to film.Endpoint
	}
	seen := map[link]bool{}
	for _, m := range s.log.between(store.Sent, stored.Sent).all() {
		replicates := m.Kind == film.RaftAppend || m.Kind == film.RaftAppendResponse && !m.Failed
		// Show the commit notification to a follower that forwarded the write, because the follower waits for it before it responds.
		releases := m.Kind == film.RaftCommit && receiverOf(m) == senderOf(stored)
		key := link{m.Kind, senderOf(m), receiverOf(m)}
		if (replicates || releases) && m.Index >= stored.Index && !seen[key] {
			seen[key] = true
			s.includeMessages(m)
		}
	}
}

// selectDescribedWrite selects the write that an event such as Scheduled reports, if that write is not the event's cause.
func (s *rowSelector) selectDescribedWrite(e *sim.Event) {
	if cause := s.run.EventByID(e.Cause); cause != nil && cause.Object == e.Object && ownerOf(cause) == ownerOf(e) {
		return // The write that the event reports is also its cause.
	}
	now := s.timeOf(e)
	request := firstMessage(s.log.between(now-maxEffectDelaySeconds, now+maxEffectDelaySeconds).all(), func(m *film.Message) bool {
		related := m.CauseEventID == uint64(e.Cause) || m.CauseEventID == uint64(e.Seq)
		return m.Kind == film.APIRequest && senderOf(m) == ownerOf(e) && m.WriteEventID != 0 && related && isAbout(m, e)
	})
	if request != nil && s.run.EventByID(sim.EventID(request.WriteEventID)) != nil {
		s.selectWrite(request.WriteEventID, true)
	}
}

// selectRaftMessages selects the messages behind an event of an etcd member.
func (s *rowSelector) selectRaftMessages(e *sim.Event) {
	member, now := ownerOf(e), s.timeOf(e)
	causedAt := now
	if cause := s.run.EventByID(e.Cause); cause != nil {
		causedAt = s.timeOf(cause)
	}
	recent := s.log.between(min(causedAt, now-seconds(e.Wait))-maxEffectDelaySeconds, now)
	switch e.Reason {
	case "LostLeader":
		s.selectLastArrivalAndFirstLoss(recent.where(func(m *film.Message) bool {
			return receiverOf(m) == member && resetsElectionTimer(m)
		}), now)
	case "SteppedDown":
		s.selectLostFollowers(recent, member, now)
	case "QuorumRegained", "MemberReady":
		s.includeMessages(lastMessage(recent.all(), func(m *film.Message) bool {
			return receiverOf(m) == member && resetsElectionTimer(m) && m.ArrivedAt <= now && m.ArrivedAt > now-sameInstantSeconds
		}))
	case "BecameLeader", "QuorumLost":
		campaign := s.log.between(causedAt, now)
		s.selectLastRound(campaign, member, film.RaftPreVote, now)
		s.selectLastRound(campaign, member, film.RaftVote, now)
	}
}

func resetsElectionTimer(m *film.Message) bool {
	return m.Kind == film.RaftHeartbeat || m.Kind == film.RaftAppend || m.Kind == film.RaftCommit
}

// selectLastArrivalAndFirstLoss selects the last of the messages that had arrived by now, and the first later one that was lost.
func (s *rowSelector) selectLastArrivalAndFirstLoss(messages []*film.Message, now float64) {
	lastReceived := lastMessage(messages, func(m *film.Message) bool { return !m.Lost() && m.ArrivedAt <= now })
	if lastReceived != nil {
		s.includeWithRemark(lastReceived, "the last to arrive")
		messages = messages[slices.Index(messages, lastReceived)+1:]
	}
	s.selectFirstLostMessage(messages)
}

// selectFirstLostMessage adds the first lost message to the diagram, with a remark if later ones were lost, too.
func (s *rowSelector) selectFirstLostMessage(messages []*film.Message) {
	lost := slices.DeleteFunc(slices.Clone(messages), func(m *film.Message) bool { return !s.isLost(m) })
	if len(lost) == 0 {
		return
	}
	s.includeMessages(lost[0])
	if len(lost) > 1 {
		s.includeWithRemark(lost[0], "later ones are lost, too")
	}
}

// selectLostFollowers selects, for each follower, the leader's last answered heartbeat and what was lost after it.
func (s *rowSelector) selectLostFollowers(recent messageLog, leader film.Endpoint, now float64) {
	heartbeats := recent.where(func(m *film.Message) bool { return m.Kind == film.RaftHeartbeat && senderOf(m) == leader })
	var followers []film.Endpoint
	for _, m := range heartbeats {
		if !slices.Contains(followers, receiverOf(m)) {
			followers = append(followers, receiverOf(m))
		}
	}
	for _, follower := range followers {
		exchanged := recent.where(func(m *film.Message) bool {
			return m.Kind == film.RaftHeartbeat && senderOf(m) == leader && receiverOf(m) == follower ||
				m.Kind == film.RaftHeartbeatResponse && senderOf(m) == follower && receiverOf(m) == leader
		})
		answer := lastMessage(exchanged, func(m *film.Message) bool { return senderOf(m) == follower && !m.Lost() && m.ArrivedAt <= now })
		s.includeMessages(s.log.requestOf(answer), answer)
		s.selectFirstLostMessage(exchanged[slices.Index(exchanged, answer)+1:])
	}
}

// selectLastRound selects a candidate's last requests for votes or pre-votes, and the responses that had been sent by now.
func (s *rowSelector) selectLastRound(campaign messageLog, candidate film.Endpoint, kind film.MessageKind, now float64) {
	requests := campaign.where(func(m *film.Message) bool { return m.Kind == kind && senderOf(m) == candidate })
	for _, request := range requests {
		if request.Sent < requests[len(requests)-1].Sent-sameInstantSeconds {
			continue
		}
		s.includeMessages(request)
		if response := s.log.responseTo(request); response != nil && response.Sent <= now {
			s.includeMessages(response)
		}
	}
}
