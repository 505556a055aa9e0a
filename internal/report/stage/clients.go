package stage

import (
	"slices"

	"ksim/internal/report/film"
)

// addClients adds the senders and receivers of messages that are not components: users, their Services, and commands.
func (c *cast) addClients() {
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
func (c *cast) addUsers(request *film.Message) {
	sender := request.Path[0]
	card := c.cardOf[sender.Machine()]
	if request.Service != "" && c.service(request.Service) == nil {
		c.services = append(c.services, c.addPill(request.Service, "Service"))
	}
	switch {
	case card == nil || card.isFolded():
	case card.frame.kind != pillPart:
		if c.endpoints[sender] == nil {
			c.addVisitor(card, sender, interval{0, c.recording.Length}).lit = lensesOf(film.Users)
		}
	case request.Service == "":
		if c.apiUsers == nil {
			c.apiUsers = c.addPill(film.Users, "of the API")
		}
	case c.service(outsideUsers) == nil:
		users := c.addPill(film.Users, "")
		users.name = outsideUsers
		c.services = slices.Insert(c.services, 0, users)
	}
}

// outsideUsers is the name of the part for the users of Services who are outside the cluster. No Service can have it.
const outsideUsers = "outside users"

// service returns the part of cast.services that has a name, or nil.
func (c *cast) service(name string) *part {
	for _, p := range c.services {
		if p.name == name {
			return p
		}
	}
	return nil
}

func (c *cast) addPill(title, subtitle string) *part {
	f := face{style: "pill", title: title}
	if subtitle != "" {
		f.lines = []line{{text: subtitle}}
	}
	return c.add(&part{kind: pillPart, name: title, lit: lensesOf(film.Users), faces: film.Series[face]{{Value: f}}})
}

// addCommand shows a program that runs only briefly on a machine, such as etcdctl, while a step follows its messages.
func (c *cast) addCommand(endpoint film.Endpoint, step film.Step) {
	card := c.cardOf[endpoint.Machine()]
	if card == nil || card.isFolded() || card.frame.kind == pillPart || isPod(endpoint.Name()) {
		return
	}
	during := interval{min(step.Shots[0].From, step.Still), max(step.Shots[len(step.Shots)-1].To, step.Still)}
	p := c.endpoints[endpoint]
	if p == nil {
		c.addVisitor(card, endpoint, during)
	} else if visits, isVisitor := c.visits[p]; isVisitor {
		c.showVisitor(p, append(visits, during))
	}
}

// addVisitor adds a badge for an endpoint that is not a component.
func (c *cast) addVisitor(card *card, endpoint film.Endpoint, during interval) *part {
	p := c.add(&part{kind: badgePart, name: endpoint.Name(), card: card})
	card.badges = append(card.badges, p)
	c.endpoints[endpoint] = p
	c.showVisitor(p, intervals{during})
	return p
}

func (c *cast) showVisitor(p *part, visits intervals) {
	c.visits[p] = visits
	p.faces = sample(func(t float64) face {
		if !visits.contains(t) {
			return face{}
		}
		return face{style: "pill" + p.card.powerStyle(t), title: p.name}
	}, visits.edges(), p.card.powerChanges())
}

// stopsOf returns the parts that a message passes, or nil if the picture lacks its sender or receiver. For a lost message,
// the last is the first one that it cannot reach.
func (c *cast) stopsOf(message *film.Message) []*part {
	var stops []*part
	for i, endpoint := range message.Path {
		stop := c.stopAt(endpoint, message)
		if stop == nil && (i == 0 || i == len(message.Path)-1) {
			return nil
		}
		if stop != nil {
			stops = append(stops, stop)
		}
		if service := c.service(message.Service); i == 0 && service != nil {
			stops = append(stops, service)
		}
		if stop != nil && i > 0 && message.Lost() && !c.canDeliver(message.Path[i-1].Machine(), endpoint.Machine(), message.Sent) {
			break
		}
	}
	return slices.Compact(stops)
}

func (c *cast) stopAt(endpoint film.Endpoint, message *film.Message) *part {
	card := c.cardOf[endpoint.Machine()]
	if endpoint.Name() != film.Users || card == nil || card.frame.kind != pillPart {
		return c.partAt(endpoint, message.Sent)
	}
	if message.Service != "" {
		return c.service(outsideUsers)
	}
	return c.apiUsers
}

// canDeliver reports whether a packet from one machine reaches another that has power.
func (c *cast) canDeliver(from, to string, t float64) bool {
	receiver := c.machines[to]
	return receiver != nil && receiver.Power.At(t) == film.PowerOn && !c.network.isCut(from, to, t)
}
