package steps

import (
	"slices"
	"sort"

	"ksim/internal/report/film"
	"ksim/sim"
)

// A messageHop lists messages that travel together, as indexes into Recording.Messages. It is empty if they were not recorded.
type messageHop []int

// A messageFilter selects messages.
type messageFilter func(*film.Message) bool

func ofKind(kind film.MessageKind) messageFilter {
	return func(m *film.Message) bool { return m.Kind == kind }
}

func sentBy(sender film.Endpoint) messageFilter {
	return func(m *film.Message) bool { return m.Path[0] == sender }
}

func sentTo(receiver film.Endpoint) messageFilter {
	return func(m *film.Message) bool { return last(m.Path) == receiver }
}

func aboutObject(object string) messageFilter {
	return func(m *film.Message) bool { return m.Object == object }
}

func (n *narrator) message(index int) *film.Message { return &n.recording.Messages[index] }

// filterMessages returns the messages in h that pass all filters.
func (n *narrator) filterMessages(h messageHop, filters ...messageFilter) messageHop {
	return filter(h, func(index int) bool { return matchesAllFilters(n.message(index), filters) })
}

func matchesAllFilters(m *film.Message, filters []messageFilter) bool {
	return !slices.ContainsFunc(filters, func(fits messageFilter) bool { return !fits(m) })
}

// sentBetween returns the messages of an interval that pass all filters.
func (n *narrator) sentBetween(from, to float64, filters ...messageFilter) messageHop {
	all := n.recording.Messages
	var found messageHop
	for i := sort.Search(len(all), func(i int) bool { return all[i].Sent >= from }); i < len(all) && all[i].Sent <= to; i++ {
		if matchesAllFilters(&all[i], filters) {
			found = append(found, i)
		}
	}
	return found
}

func firstOf(h messageHop) messageHop { return h[:min(len(h), 1)] }

func lastOf(h messageHop) messageHop { return h[max(len(h)-1, 0):] }

// firstPerLink keeps the first message from each sender to each receiver.
func (n *narrator) firstPerLink(h messageHop) messageHop {
	seen := map[[2]film.Endpoint]bool{}
	return filter(h, func(index int) bool {
		path := n.message(index).Path
		link := [2]film.Endpoint{path[0], last(path)}
		isFirst := !seen[link]
		seen[link] = true
		return isFirst
	})
}

// groupBySendTime splits messages into groups that were sent at the same moment, such as a leader's heartbeats to all followers.
func (n *narrator) groupBySendTime(h messageHop) []messageHop {
	const sameMoment = 0.005
	var all []messageHop
	for _, index := range h {
		if len(all) == 0 || n.message(index).Sent-n.message(last(all)[0]).Sent > sameMoment {
			all = append(all, nil)
		}
		all[len(all)-1] = append(last(all), index)
	}
	return all
}

// responseTo returns the response to a request, if there is one.
func (n *narrator) responseTo(request messageHop) messageHop {
	const longest = 65 // how many seconds to search for the response; an API server times out after 60
	if len(request) == 0 || n.message(request[0]).ExchangeID == 0 {
		return nil
	}
	asked := n.message(request[0])
	all := n.recording.Messages
	for i := request[0] + 1; i < len(all) && all[i].Sent < asked.Sent+longest; i++ {
		if all[i].ExchangeID == asked.ExchangeID && all[i].Kind != asked.Kind && all[i].Kind != film.WatchEvent {
			return messageHop{i}
		}
	}
	return nil
}

// requestFor returns the request that made a write to the API. write may be nil.
func (n *narrator) requestFor(write *sim.Event) messageHop {
	if write == nil {
		return nil
	}
	return firstOf(n.filterMessages(n.messagesByWrite[write.Seq], ofKind(film.APIRequest)))
}

// watchEventFor returns the watch event by which a component learned of a write to the API. write may be nil.
func (n *narrator) watchEventFor(write *sim.Event, machine, component string) messageHop {
	if write == nil {
		return nil
	}
	return firstOf(n.filterMessages(n.messagesByWrite[write.Seq], ofKind(film.WatchEvent), sentTo(film.NewEndpoint(machine, component))))
}

// hopsLeadingToWrite returns the messages that lead to a component's write: the watch event that triggered it, if any, and its API request.
func (n *narrator) hopsLeadingToWrite(write *sim.Event) []messageHop {
	if write == nil {
		return nil
	}
	return []messageHop{n.watchEventFor(n.event(write.Cause), write.Machine, write.Component), n.requestFor(write)}
}

// sentAt returns when the first message in h was sent. h must not be empty.
func (n *narrator) sentAt(h messageHop) float64 { return n.message(h[0]).Sent }

// endpointsOf returns the senders and receivers of the given messages, as Step.Focus lists them.
func (n *narrator) endpointsOf(hops ...messageHop) []string {
	var ends []film.Endpoint
	for _, index := range slices.Concat(hops...) {
		ends = append(ends, n.message(index).Path[0], last(n.message(index).Path))
	}
	return distinct(ends, func(e film.Endpoint) string {
		if kindOf(e.Name()) == "pod" {
			return e.Name()
		}
		return string(e)
	})
}

// addHops adds a narration step that shows the given groups of messages in order, and whose sentence describes the last group. It adds
// nothing if the messages of that group were not recorded.
func (n *narrator) addHops(d *stepDraft, hops ...messageHop) {
	if len(last(hops)) == 0 {
		return
	}
	d.hops = hops
	d.showsMessagesInFlight = true
	d.at = roundTime(n.sentAt(last(hops)) + minStepGapSimSeconds)
	if d.focus == nil {
		d.focus = n.endpointsOf(last(hops))
	}
	n.add(d)
}
