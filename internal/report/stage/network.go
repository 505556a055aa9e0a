package stage

import (
	"fmt"
	"slices"
	"strings"

	"ksim/internal/report/film"
)

// network is the history of the links that are cut.
type network struct {
	states film.Series[linkCutState]
}

// linkCutState describes which network links are cut at one moment.
type linkCutState struct {
	cut map[[2]string]bool // by sender and receiver
	// notes has a short text, such as "cut off", for each machine that is drawn as cut off. Every cut link has such a machine at one
	// end at least. Machines with the most cut links are chosen first, so in a partition the smaller side gets the notes.
	notes     map[string]string
	sentences []string // for the caption: one for each group of machines that have the same cut links and a note
}

func newNetwork(recording *film.Recording) *network {
	var times []float64
	for _, cut := range recording.LinkCuts {
		times = append(times, cut.Begin, cut.End)
	}
	return &network{states: sample(func(t float64) linkCutState { return linkCutStateAt(recording, t) }, times)}
}

func (n *network) isCut(from, to string, t float64) bool {
	return n.states.At(t).cut[[2]string{from, to}]
}

func (n *network) isCutEitherWay(a, b string, t float64) bool {
	return n.isCut(a, b, t) || n.isCut(b, a, t)
}

// machineCuts lists the peers that one machine cannot send to or receive from.
type machineCuts struct {
	name                            string
	cannotSendTo, cannotReceiveFrom []string
}

func (c machineCuts) peers() []string { return slices.Concat(c.cannotSendTo, c.cannotReceiveFrom) }

func linkCutStateAt(recording *film.Recording, t float64) linkCutState {
	l := linkCutState{cut: map[[2]string]bool{}, notes: map[string]string{}}
	for _, cut := range recording.LinkCuts {
		if cut.Begin <= t && (cut.End == 0 || t < cut.End) {
			l.cut[[2]string{cut.From, cut.To}] = true
		}
	}
	if len(l.cut) == 0 {
		return l
	}
	var sides []machineCuts
	for _, m := range recording.Machines {
		s := machineCuts{name: m.Name}
		for _, other := range recording.Machines {
			if l.cut[[2]string{m.Name, other.Name}] {
				s.cannotSendTo = append(s.cannotSendTo, other.Name)
			}
			if l.cut[[2]string{other.Name, m.Name}] {
				s.cannotReceiveFrom = append(s.cannotReceiveFrom, other.Name)
			}
		}
		sides = append(sides, s)
	}
	groups := groupBy(sides, func(s machineCuts) string { return fmt.Sprint(s.cannotSendTo, s.cannotReceiveFrom) })
	slices.Reverse(groups) // In an even split, the half without the first control plane node is the one labelled as cut off.
	slices.SortStableFunc(groups, func(a, b []machineCuts) int { return len(b[0].peers()) - len(a[0].peers()) })
	for _, group := range groups {
		if slices.ContainsFunc(group[0].peers(), func(peer string) bool { return l.notes[peer] == "" }) {
			l.describe(group, len(sides))
		}
	}
	return l
}

// describe adds the notes and the caption sentence for a group of machines whose links to the same peers are cut. machines is the
// total number of machines.
func (l *linkCutState) describe(group []machineCuts, machines int) {
	s := group[0]
	list := func(names []string) string {
		if len(names) == machines-len(group) && len(names) > 2 {
			return "all other machines"
		}
		return listNames(names)
	}
	var names []string
	for _, member := range group {
		names = append(names, member.name)
	}
	var note, sentence string
	switch {
	case slices.Equal(s.cannotSendTo, s.cannotReceiveFrom):
		note = "cut off from " + listNames(s.cannotSendTo)
		if len(s.cannotSendTo) > 2 {
			note = "cut off"
		}
		sentence = listNames(names) + " is cut off from " + list(s.cannotSendTo)
		if len(names) > 1 {
			sentence = listNames(names) + " are cut off from " + list(s.cannotSendTo)
		}
	case len(s.cannotReceiveFrom) == 0:
		note = "cut when sending"
		sentence = "packets from " + listNames(names) + " to " + list(s.cannotSendTo) + " are lost"
	case len(s.cannotSendTo) == 0:
		note = "cut when receiving"
		sentence = "packets from " + list(s.cannotReceiveFrom) + " to " + listNames(names) + " are lost"
	default:
		note = "partly cut off"
		sentence = listNames(names) + " cannot send to " + list(s.cannotSendTo) + ", nor hear from " + list(s.cannotReceiveFrom)
	}
	l.sentences = append(l.sentences, sentence)
	for _, name := range names {
		l.notes[name] = note
	}
}

// addCutCaption adds the sentence that says which links are cut.
func (pp *pictureParts) addCutCaption() {
	const mostSentences = 3
	pp.addCaption("cuts", sample(func(t float64) appearance {
		sentences := pp.network.states.At(t).sentences
		if len(sentences) == 0 {
			return appearance{}
		}
		if len(sentences) > mostSentences {
			sentences = append(slices.Clone(sentences[:mostSentences]), "more links are cut")
		}
		return captionAppearance("Network: "+strings.Join(sentences, "; "), styleTrouble)
	}, changeTimes(pp.network.states)))
}
