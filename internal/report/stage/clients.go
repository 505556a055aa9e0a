package stage

import (
	"cmp"
	"slices"

	"ksim/internal/report/film"
)

// addClients adds the senders and receivers of messages that are not components: users, their Services, and commands.
func (c *pictureParts) addClients() {
	for i := range c.recording.Messages {
		message := &c.recording.Messages[i]
		if len(message.Path) > 0 && message.Path[0].Name() == film.Users {
			c.addUsers(message)
		}
	}
	for _, step := range c.steps {
		for _, shot := range step.Shots {
			for _, i := range shot.Messages {
				for _, endpoint := range c.recording.Messages[i].Path {
					c.addCommand(endpoint, step)
				}
			}
		}
	}
}

// addUsers adds the sender of a user's request and its Service, unless the picture has them already.
func (c *pictureParts) addUsers(request *film.Message) {
	sender := request.Path[0]
	card := c.cardOf[sender.Machine()]
	switch {
	case card == nil:
	case request.Service != "":
		if c.services[request.Service] == nil {
			c.services[request.Service] = c.addPill(request.Service, "Service")
			c.serviceRow = append(c.serviceRow, c.services[request.Service])
		}
		if c.serviceUsers[sender] == nil {
			c.serviceUsers[sender] = c.addServiceUsers(c.machines[sender.Machine()])
			c.serviceRow = slices.Insert(c.serviceRow, 0, c.serviceUsers[sender])
		}
		c.serviceCalls = appendNew(c.serviceCalls, [2]*part{c.serviceUsers[sender], c.services[request.Service]})
	case card.frame.kind == pillPart:
		if c.apiUsers == nil {
			c.apiUsers = c.addPill(film.Users, "of the API")
		}
	case c.endpoints[sender] == nil && !card.showsSeveralMachines():
		c.addClientBadge(card, sender, interval{0, c.recording.Length}).highlightedIn = lensesOf(film.Users)
	}
}

func (c *pictureParts) addPill(title, subtitle string) *part {
	f := appearance{style: "pill", title: title, lines: []line{{text: subtitle}}}
	return c.add(&part{kind: pillPart, name: title, highlightedIn: lensesOf(film.Users), appearances: film.Series[appearance]{{Value: f}}})
}

// addServiceUsers adds the part for the users who call Services from a machine. It is drawn beside the Services and shows the machine's
// name.
func (c *pictureParts) addServiceUsers(m *film.Machine) *part {
	appearances := sample(func(t float64) appearance {
		f := appearance{style: "pill", title: film.Users, lines: []line{{text: "on " + m.Name}}}
		if m.Power.At(t) == film.PowerOff {
			f.style += " off"
		}
		return f
	}, changeTimes(m.Power))
	return c.add(&part{kind: pillPart, name: film.Users, highlightedIn: lensesOf(film.Users), appearances: appearances})
}

// programsOn returns, over time, which program on a machine sends or receives the messages that the steps show. If the steps show no such
// message, the result is always kubectl.
func (c *pictureParts) programsOn(m *film.Machine) film.Series[string] {
	var programs film.Series[string]
	for _, step := range c.steps {
		for _, shot := range step.Shots {
			for _, i := range shot.Messages {
				for _, endpoint := range c.recording.Messages[i].Path {
					if endpoint.Machine() == m.Name && endpoint.Name() != film.Users {
						programs = append(programs, film.Sample[string]{T: min(shot.From, step.StillFrameAt), Value: endpoint.Name()})
					}
				}
			}
		}
	}
	if len(programs) == 0 {
		return film.Series[string]{{Value: "kubectl"}}
	}
	slices.SortStableFunc(programs, func(a, b film.Sample[string]) int { return cmp.Compare(a.T, b.T) })
	programs[0].T = 0
	return programs
}

// addCommand adds a badge for a short-lived program, such as etcdctl, for the duration of a step that shows its messages.
func (c *pictureParts) addCommand(endpoint film.Endpoint, step film.Step) {
	card := c.cardOf[endpoint.Machine()]
	if card == nil || card.showsSeveralMachines() || card.frame.kind == pillPart || isPod(endpoint.Name()) || endpoint.Name() == film.Users {
		return
	}
	during := interval{min(step.Shots[0].From, step.StillFrameAt), max(step.Shots[len(step.Shots)-1].To, step.StillFrameAt)}
	p := c.endpoints[endpoint]
	if p == nil {
		c.addClientBadge(card, endpoint, during)
	} else if visits, isVisitor := c.clientBadgeTimes[p]; isVisitor {
		c.showClientBadge(p, append(visits, during))
	}
}

// addClientBadge adds a badge for an endpoint that is not a component, such as etcdctl. The badge is shown only during the given interval.
func (c *pictureParts) addClientBadge(card *card, endpoint film.Endpoint, during interval) *part {
	p := c.add(&part{kind: badgePart, name: endpoint.Name(), card: card})
	card.badges = append(card.badges, p)
	c.endpoints[endpoint] = p
	c.showClientBadge(p, intervals{during})
	return p
}

func (c *pictureParts) showClientBadge(p *part, visits intervals) {
	c.clientBadgeTimes[p] = visits
	p.appearances = sample(func(t float64) appearance {
		if !visits.contains(t) {
			return appearance{}
		}
		return appearance{style: "pill" + p.card.powerStyle(t), title: p.name}
	}, visits.edges(), p.card.powerChanges())
}

// partsOnMessagePath returns the picture elements that a message passes, in order, or nil if the picture lacks its sender or receiver. For
// a lost message, the list ends with the first part that the message cannot reach.
func (c *pictureParts) partsOnMessagePath(message *film.Message) []*part {
	var stops []*part
	for i, endpoint := range message.Path {
		stop := c.partForMessageEndpoint(endpoint, message)
		if stop == nil && (i == 0 || i == len(message.Path)-1) {
			return nil
		}
		if stop != nil {
			stops = append(stops, stop)
		}
		if service := c.services[message.Service]; i == 0 && service != nil {
			stops = append(stops, service)
		}
		if stop != nil && i > 0 && message.Lost() && !c.canDeliver(message.Path[i-1].Machine(), endpoint.Machine(), message.Sent) {
			break
		}
	}
	return slices.Compact(stops)
}

func (c *pictureParts) partForMessageEndpoint(endpoint film.Endpoint, message *film.Message) *part {
	if endpoint.Name() != film.Users {
		return c.partAt(endpoint, message.Sent)
	}
	if message.Service != "" {
		return c.serviceUsers[endpoint]
	}
	if card := c.cardOf[endpoint.Machine()]; card != nil && card.frame.kind == pillPart {
		return c.apiUsers
	}
	return c.partAt(endpoint, message.Sent)
}

// canDeliver reports whether a packet can get from one machine to another at time t: the link is not cut, and the receiver is neither off
// nor frozen.
func (c *pictureParts) canDeliver(from, to string, t float64) bool {
	receiver := c.machines[to]
	return receiver != nil && receiver.Power.At(t) == film.PowerOn && !c.network.isCut(from, to, t)
}
