package steps

import (
	"fmt"
	"slices"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/sim"
)

// An election holds the times and messages of one etcd leader election.
type election struct {
	winner          *member
	term            uint64
	at              float64
	leaderlessSince float64 // when etcd last had a leader with a quorum; equal to at if it was never without one
	hasQuorumSince  float64 // the time since which a quorum of members has been up and connected

	preVotes, preVoteResponses messageHop
	votes, voteResponses       messageHop
}

// explainElections adds a step for the result of each election. The first election that follows the loss of a leader is also explained in
// detail, with steps for its timeout and its votes.
func (n *narrator) explainElections() {
	explainedOne := false
	for _, e := range n.events("BecameLeader") {
		winner := n.memberNamed(nameOf(e.Object))
		if winner == nil {
			continue
		}
		el := n.newElection(winner, e)
		n.addLeaderElectedStep(el, e)
		if !explainedOne && len(el.preVotes) > 0 && el.hasQuorumSince <= el.leaderlessSince && el.leaderlessSince < el.at {
			n.addElectionTimeoutStep(el)
			n.addCampaignSteps(el)
			explainedOne = true
		}
	}
}

func (n *narrator) newElection(winner *member, e *sim.Event) *election {
	el := &election{winner: winner, term: uint64(e.Count), at: n.timeOf(e)}
	const noted = 0.01 // tolerance in seconds, because the recording may show the new leader just before the trace does
	since := func(fits func(etcdStatus) bool) float64 {
		for _, i := range intervalsWhere(n.etcd, n.recording.Length, fits) {
			if i.from < el.at && el.at <= i.to+noted {
				return i.from
			}
		}
		return el.at
	}
	el.leaderlessSince = since(func(s etcdStatus) bool { return s.leader == nil })
	el.hasQuorumSince = since(etcdStatus.hasQuorum)

	// How many seconds to look back for the winner's vote requests. With very slow links they are older, and are not shown.
	const longestCampaign = 5
	inTerm := func(m *film.Message) bool { return m.RaftTerm == el.term }
	el.votes = n.sentBetween(el.at-longestCampaign, el.at, ofKind(film.RaftVote), sentBy(winner.endpoint), inTerm)
	if len(el.votes) == 0 {
		return el
	}
	asked := n.sentAt(el.votes)
	el.voteResponses = n.sentBetween(asked, el.at, ofKind(film.RaftVoteResponse), sentTo(winner.endpoint))
	rounds := n.groupBySendTime(n.sentBetween(asked-longestCampaign, asked, ofKind(film.RaftPreVote), sentBy(winner.endpoint), inTerm))
	if len(rounds) > 0 {
		el.preVotes = last(rounds)
		el.preVoteResponses = n.sentBetween(n.sentAt(el.preVotes), asked, ofKind(film.RaftPreVoteResponse), sentTo(winner.endpoint))
	}
	return el
}

// addLeaderElectedStep adds the step in which the winner becomes the leader.
func (n *narrator) addLeaderElectedStep(el *election, e *sim.Event) {
	const settled = 3.0 // seconds within which the other members learn of the new leader
	status := n.etcd.At(el.at + minStepGapSimSeconds)
	d := &stepDraft{id: "elected", lens: film.LensRaft, importance: importanceMajor, at: el.at, focus: []string{string(el.winner.endpoint)},
		hops: []messageHop{el.preVotes, el.preVoteResponses, el.votes, el.voteResponses}}
	d.leadInSeconds = el.at - max(el.leaderlessSince, el.hasQuorumSince)
	d.sentence = fmt.Sprintf("with %s votes of %s, %s becomes the leader of etcd", spellOutNumber(story.QuorumSize(status.voters)),
		spellOutNumber(status.voters), el.winner.name())
	// Report only the time without a leader. Writes may fail for longer, for example during an alarm or until the API servers are back.
	noLeader := "there was no working leader for " + formatDuration(el.at-el.leaderlessSince)
	switch {
	case status.voters == 1:
		d.id = "etcd-up"
		d.importance = importanceMinor
		d.sentence = "etcd on " + el.winner.name() + " runs again"
		d.reason = "as the only member, it elects itself"
	case status.leader != el.winner:
		d.importance = importanceMinor
		d.sentence = el.winner.name() + " becomes a leader of etcd"
	case el.hasQuorumSince > el.leaderlessSince:
		d.id = "quorum-back"
		d.sentence = fmt.Sprintf("etcd has a quorum again, and elects %s", el.winner.name())
		d.reason = noLeader
	case len(el.votes) > 0 && len(el.preVotes) == 0 && el.at-el.leaderlessSince < 0.1:
		d.id = "handed-over"
		d.importance = importanceNotable
		d.sentence = "etcd's leader hands over to " + el.winner.name()
		d.reason = "no timer has to run out, so writes hardly pause"
		if n.etcd.At(el.at+maxEffectDelaySeconds).leader == nil { // The new leader is gone a moment later, because all members are being stopped in turn.
			d.importance = importanceMinor
			d.reason = ""
		}
	case el.leaderlessSince < el.at:
		d.reason = noLeader
	}
	n.add(d, e)
	n.markExplained(n.eventsBetween(el.at-settled, el.at+settled, "MemberReady", "QuorumRegained")...)
}

// addElectionTimeoutStep adds the step in which the followers wait for a leader that is gone.
func (n *narrator) addElectionTimeoutStep(el *election) {
	preVotes := n.sentBetween(el.leaderlessSince, el.at, ofKind(film.RaftPreVote))
	if len(preVotes) == 0 {
		return
	}
	first := n.sentAt(preVotes)
	d := &stepDraft{id: "election/timers", lens: film.LensRaft, explainsMechanism: true, importance: importanceMajor,
		sentence: "no heartbeat arrives, so the election timers of the followers run down",
		reason:   "each has a random length, so that they rarely run out together"}
	var lengths, owners []string
	for _, timer := range n.recording.Timers {
		countdown := timer.Countdowns.At((el.leaderlessSince + first) / 2)
		m := n.memberNamed(memberName(timer.Owner))
		if timer.Setting == "election-timeout" && countdown.Deadline > 0 && m != nil &&
			m.roleChanges.At(first-minStepGapSimSeconds).Role == "follower" {
			length := story.FormatDuration(toDuration(countdown.Deadline - countdown.Start))
			lengths = append(lengths, length)
			owners = append(owners, length+" on "+m.name())
			d.focus = append(d.focus, string(timer.Owner))
		}
	}
	if len(slices.Compact(lengths)) > 1 && len(owners) <= 4 {
		d.reason = "their lengths are random: " + joinWords(owners)
	}
	n.addWaitStep(d, el.leaderlessSince, first)
}

// addCampaignSteps adds the steps in which members ask for votes.
func (n *narrator) addCampaignSteps(el *election) {
	newStep := func(id string, level importance, sentence, reason string) *stepDraft {
		return &stepDraft{id: "election/" + id, lens: film.LensRaft, explainsMechanism: true, importance: level, sentence: sentence, reason: reason}
	}
	preVote := newStep("pre-vote", importanceMajor, el.winner.name()+"'s timer runs out, and it asks whether it could win",
		"this pre-vote keeps a member that is cut off from disturbing the others")
	earlier := n.groupBySendTime(n.sentBetween(el.leaderlessSince, n.sentAt(el.preVotes)-minStepGapSimSeconds, ofKind(film.RaftPreVote)))
	if len(earlier) > 0 && n.sentAt(el.preVotes)-n.sentAt(earlier[0]) > 0.01 {
		loser := n.message(earlier[0][0]).Path[0]
		d := newStep("first-try", importanceNotable, memberName(loser)+"'s timer runs out first, but it does not get enough votes",
			n.whyNotElected(loser, n.sentAt(earlier[0])))
		d.leadInSeconds = n.sentAt(earlier[0]) - el.leaderlessSince
		n.addHops(d, n.filterMessages(earlier[0], sentBy(loser)))
		preVote.sentence = fmt.Sprintf("after %s has tried in vain, %s asks whether it could win", memberName(loser), el.winner.name())
		if loser == el.winner.endpoint {
			preVote.sentence = el.winner.name() + "'s timer runs out again, and it asks once more whether it could win"
		}
	}
	preVote.leadInSeconds = n.sentAt(el.preVotes) - el.leaderlessSince
	n.addHops(preVote, el.preVotes)
	n.addHops(newStep("vote", importanceMajor, fmt.Sprintf("%s begins term %d, and asks for votes", el.winner.name(), el.term),
		"a member votes only once in a term, so no two can win it"), el.preVotes, el.preVoteResponses, el.votes)
}

// whyNotElected says why a member's pre-vote at time t failed, or returns "" if the recording does not show it.
func (n *narrator) whyNotElected(candidate film.Endpoint, t float64) string {
	const answered = 0.05 // seconds within which the pre-vote responses are expected
	own := n.memberNamed(memberName(candidate)).raft.At(t)
	others := filter(n.members, func(m *member) bool { return m.endpoint != candidate && n.isVoter(m, t) && n.isUp(m, t) })
	responses := n.sentBetween(t, t+answered, ofKind(film.RaftPreVoteResponse), sentTo(candidate))
	switch {
	case len(n.filterMessages(responses, func(m *film.Message) bool { return m.Failed })) > 0 &&
		slices.ContainsFunc(others, func(m *member) bool { return m.raft.At(t).Last > own.Last }):
		return "a member refuses a candidate whose log is shorter than its own"
	case len(responses) == 0 && slices.ContainsFunc(others, func(m *member) bool {
		return m.roleChanges.At(t).Role == "follower" && !n.isLinkCut(m.endpoint.Machine(), candidate.Machine(), t)
	}):
		return "a follower ignores candidates for one election-timeout after the last heartbeat"
	}
	return ""
}
