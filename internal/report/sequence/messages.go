package sequence

import (
	"slices"
	"sort"

	"ksim/internal/report/film"
)

// Tolerances for relating messages to events, in seconds. Heuristics.
const (
	sameInstantSeconds    = 0.01 // maximum seconds between two consecutive actions of a program
	maxEffectDelaySeconds = 1    // maximum seconds between a request and its effects in a healthy cluster
)

// messageLog holds messages in the order in which they were sent.
type messageLog []film.Message

// between returns the messages that were sent in the closed interval [from, to].
func (l messageLog) between(from, to float64) messageLog {
	begin := sort.Search(len(l), func(i int) bool { return l[i].Sent >= from })
	end := sort.Search(len(l), func(i int) bool { return l[i].Sent > to })
	return l[begin:max(begin, end)]
}

// where returns the messages for which matches returns true.
func (l messageLog) where(matches func(*film.Message) bool) []*film.Message {
	var found []*film.Message
	for i := range l {
		if matches(&l[i]) {
			found = append(found, &l[i])
		}
	}
	return found
}

func (l messageLog) all() []*film.Message {
	return l.where(func(*film.Message) bool { return true })
}

// responseTo returns the response to a request, or nil if there is none or the request is nil.
func (l messageLog) responseTo(request *film.Message) *film.Message {
	if request == nil || request.Lost() {
		return nil
	}
	return l.between(request.ArrivedAt, request.ArrivedAt+maxWriteSeconds).counterpartOf(request)
}

// requestOf returns the request of a response, or nil if there is none or the response is nil.
func (l messageLog) requestOf(response *film.Message) *film.Message {
	if response == nil {
		return nil
	}
	return l.between(response.Sent-maxWriteSeconds, response.Sent).counterpartOf(response)
}

// counterpartOf returns the response to m if m is a request, and the request if m is a response. It returns nil if l has neither.
func (l messageLog) counterpartOf(m *film.Message) *film.Message {
	for i := range l {
		if other := &l[i]; m.ExchangeID != 0 && other.ExchangeID == m.ExchangeID && other != m {
			return other
		}
	}
	return nil
}

// succeededBy reports whether a successful response to the request had arrived by time t.
func (l messageLog) succeededBy(request *film.Message, t float64) bool {
	response := l.responseTo(request)
	return response != nil && !response.Failed && !response.Lost() && response.ArrivedAt <= t
}

// firstMessage returns the first message for which matches returns true, or nil.
func firstMessage(messages []*film.Message, matches func(*film.Message) bool) *film.Message {
	if i := slices.IndexFunc(messages, matches); i >= 0 {
		return messages[i]
	}
	return nil
}

// lastMessage returns the last message for which matches returns true, or nil.
func lastMessage(messages []*film.Message, matches func(*film.Message) bool) *film.Message {
	for _, m := range slices.Backward(messages) {
		if matches(m) {
			return m
		}
	}
	return nil
}

func hasKind(kind film.MessageKind) func(*film.Message) bool {
	return func(m *film.Message) bool { return m.Kind == kind }
}

func senderOf(m *film.Message) film.Endpoint { return m.Path[0] }

// receiverOf returns the final receiver of a message, or "" if it had nowhere to go.
func receiverOf(m *film.Message) film.Endpoint {
	if len(m.Path) < 2 {
		return ""
	}
	return m.Path[len(m.Path)-1]
}
