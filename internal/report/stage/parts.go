package stage

import (
	"cmp"
	"slices"
	"strings"

	"ksim/internal/report/film"
)

// partKind says how a part is drawn. Parts are drawn in the order of their kinds.
type partKind int

const (
	framePart       partKind = iota // the outline and heading of a card, which is the box of a machine
	brokenWirePart                  // a network link that is cut, or carries only dead connections
	healthyWirePart                 // a working network link; drawn on top of any brokenWirePart on the same route
	trayPart                        // the box around the pods that have no node
	pillPart                        // a load balancer, the administrator's machine, users or a Service
	chipPart                        // a major component, such as an API server
	badgePart                       // a minor component, or one of the cluster's own pods
	podPart                         // a slot that shows one pod, or a count of several
	memberPart                      // an etcd member
	logPart                         // the end of a member's log
	timerPart                       // a timer as a bar next to its owner
	electionPart                    // a timer as a ring around an etcd member
	captionPart                     // a sentence under the picture
)

// part is one element of the picture, such as a machine's outline, a component, a pod or a wire. It has no coordinates.
type part struct {
	kind          partKind
	id            int         // index in pictureParts.parts, which is also its index in Scene.Elements
	name          string      // parts of one kind and name get the same height
	card          *card       // the machine box that contains the part; nil if it belongs to no machine
	highlightedIn []film.Lens // the views (lenses) in which the part is not dimmed; empty means all
	visibleIn     []film.Lens // the views (lenses) in which the part is visible; empty means all
	appearances   film.Series[appearance]

	timers     []*part      // for a component, its timers: one for each view (lens)
	log        *part        // for an etcd member, the part that shows its Raft log
	countdowns [][3]float64 // for a timer, each reset: when it happened, and the start and deadline that it set, in seconds
	ends       [2]*part     // for a wire, the two parts that it connects
}

// appearance is the text and style of a part at one time. The zero value means that the part is not drawn.
type appearance struct {
	style string // CSS classes
	title string
	lines []line
	zone  string // the machine's zone; set only for a machine's frame
	notes []line // for a machine's frame, the text below the title; the text in lines is drawn to the right of the title
	log   logWindow
}

// line is a line of text under a title. It is wrapped if it is too long.
type line struct {
	text  string
	style string // a CSS class, or ""
}

// Styles of lines.
const (
	styleAPIStatus = "api-says" // what the API reports, such as a status that differs from the real state
	styleTrouble   = "trouble"
	styleGood      = "good"
	styleStrong    = "strong"
)

// tier is the row of the picture that a machine's box is in.
type tier int

const (
	workerTier tier = iota
	balancerTier
	adminTier
	controlPlaneTier
	etcdTier
)

// card is the box that shows one machine. A "folded" card shows several similar workers together.
type card struct {
	name     string
	tier     tier
	machines []*film.Machine

	frame                   *part   // the card's outline; a load balancer or the administrator's machine has only this part, as a pillPart
	mainComponent           *part   // the API server, or a worker's kubelet
	leaderElectedComponents []*part // the controller manager and the scheduler
	etcdMembers             []*part
	badges                  []*part
	pods                    []*part
}

func (c *card) showsSeveralMachines() bool { return len(c.machines) > 1 }

// pictureParts holds all parts of the picture of a run, such as machines, components, pods and wires, without their coordinates.
type pictureParts struct {
	recording *film.Recording
	steps     []film.Step
	network   *network
	focus     map[string]bool // the entries of Step.Focus of all steps
	userPods  map[string]bool // the application (non-system) pods, as "pod/NAMESPACE/NAME"

	parts               []*part
	cards               []*card
	unscheduledPodTray  *part // the tray that holds the pods without a node
	unscheduledPodSlots []*part
	apiUsers            *part
	serviceRow          []*part // the users of Services, and then the Services
	captions            []*part

	services     map[string]*part
	serviceUsers map[film.Endpoint]*part
	serviceCalls [][2]*part // each pair holds the part for a machine's users and the part for a Service that they call

	machines         map[string]*film.Machine
	cardOf           map[string]*card        // by the name of a machine
	endpoints        map[film.Endpoint]*part // the part that shows each endpoint; pods are in podSlots instead
	podSlots         map[string][]podSlot    // by "pod/NAMESPACE/NAME"
	podPrefixes      map[string]string       // the namespace prefix to show before each pod's name, if any; keyed by "pod/NAMESPACE/NAME"
	clientBadgeTimes map[*part]intervals     // when the badge of each client program, such as etcdctl, is visible
}

func newPictureParts(recording *film.Recording, steps []film.Step) *pictureParts {
	c := &pictureParts{
		recording:        recording,
		steps:            steps,
		userPods:         userPodNames(recording.Pods),
		network:          newNetwork(recording),
		focus:            map[string]bool{},
		services:         map[string]*part{},
		serviceUsers:     map[film.Endpoint]*part{},
		machines:         map[string]*film.Machine{},
		cardOf:           map[string]*card{},
		endpoints:        map[film.Endpoint]*part{},
		podSlots:         map[string][]podSlot{},
		podPrefixes:      map[string]string{},
		clientBadgeTimes: map[*part]intervals{},
	}
	for _, step := range steps {
		for _, name := range step.Focus {
			c.focus[name] = true
		}
	}
	c.addCards()
	c.addComponents()
	c.addClients()
	c.addPods()
	c.addLogs()
	c.addTimers()
	c.addQuorumCaption()
	c.addCutCaption()
	c.addWires()
	c.addOmissionCaptions()
	slices.SortStableFunc(c.parts, func(a, b *part) int { return cmp.Compare(a.kind, b.kind) })
	for i, p := range c.parts {
		p.id = i
	}
	return c
}

func (pp *pictureParts) add(p *part) *part {
	pp.parts = append(pp.parts, p)
	return p
}

func (pp *pictureParts) cardsOf(t tier) []*card {
	var cards []*card
	for _, card := range pp.cards {
		if card.tier == t {
			cards = append(cards, card)
		}
	}
	return cards
}

// partAt returns the part that stands for an endpoint at a time, or nil if the picture has none.
func (pp *pictureParts) partAt(endpoint film.Endpoint, t float64) *part {
	card := pp.cardOf[endpoint.Machine()]
	switch {
	case card == nil:
		return nil
	case pp.endpoints[endpoint] != nil:
		return pp.endpoints[endpoint]
	case isPod(endpoint.Name()):
		return pp.podSlotAt(endpoint.Name(), card, t)
	case card.frame.kind == pillPart:
		return card.frame
	case card.showsSeveralMachines():
		return card.mainComponent
	}
	return nil
}

// partsNamed returns the parts that an entry of Step.Focus stands for.
func (pp *pictureParts) partsNamed(name string) []*part {
	var parts []*part
	if isPod(name) {
		for _, podSlot := range pp.podSlots[name] {
			parts = append(parts, podSlot.part)
		}
		return parts
	}
	if card := pp.cardOf[name]; card != nil {
		for _, p := range pp.parts {
			if p.card == card {
				parts = append(parts, p)
			}
		}
		return parts
	}
	if p := pp.partAt(film.Endpoint(name), 0); p != nil {
		parts = append(parts, p)
	}
	return parts
}

func isPod(name string) bool { return strings.HasPrefix(name, "pod/") }

// detailedIntervals returns the intervals in which the picture shows every change of a frequently changing value, such as an
// etcd log. sortedChanges has the times of those changes. The intervals come from the steps that are visible in one of the
// lenses: the moment of each step's still picture, and each of its shots that has few changes. Keeping all changes of a run
// would make its scene many times larger.
func (pp *pictureParts) detailedIntervals(sortedChanges []float64, lenses ...film.Lens) intervals {
	const mostChanges = 40 // The most changes that are drawn in one animation segment. A heuristic: more would go by too quickly to read.
	var detailed intervals
	for _, step := range pp.steps {
		if !step.IsUserAction && !slices.Contains(lenses, step.Lens) {
			continue
		}
		detailed = append(detailed, interval{step.StillFrameAt, step.StillFrameAt})
		for _, shot := range step.Shots {
			during := interval{shot.From - timeResolutionSeconds, shot.To}
			if countWithin(sortedChanges, during) <= mostChanges {
				detailed = append(detailed, during)
			}
		}
	}
	return detailed
}

// omittedIntervals returns the intervals for which the recording lacks the messages of one topic (lens).
func (pp *pictureParts) omittedIntervals(lens film.Lens) intervals {
	var omitted intervals
	for _, omission := range pp.recording.Omissions {
		if omission.Lens == lens {
			omitted = append(omitted, interval{omission.From, omission.To})
		}
	}
	return omitted
}

// addOmissionCaptions adds a caption for the periods in which a view (lens) looks idle only because its messages were not recorded.
func (pp *pictureParts) addOmissionCaptions() {
	for _, lens := range film.Lenses() {
		omitted := pp.omittedIntervals(lens)
		if len(omitted) == 0 {
			continue
		}
		caption := pp.addCaption("omission", sample(func(t float64) appearance {
			if omitted.contains(t) {
				return captionAppearance("Routine messages are left out here, because the run has too many.", "")
			}
			return appearance{}
		}, omitted.edges()))
		caption.visibleIn = []film.Lens{lens}
	}
}

func (p *part) element() Element {
	element := Element{
		Behind:        p.kind <= trayPart,
		HighlightedIn: p.highlightedIn,
		VisibleIn:     p.visibleIn,
		ChangeTimes:   changeTimes(p.appearances),
		Countdowns:    p.countdowns,
	}
	if p.card != nil {
		element.Machine = p.card.name
		element.IsClickable = p == p.card.frame && !p.card.showsSeveralMachines() && p.card.tier != adminTier
	}
	return element
}
