package scenario

import "strings"

// checkClients loads and validates the recorded traffic of real clients, such as kubectl, that a saved session replays.
func (c *checker) checkClients() {
	if c.Clients == "" {
		return
	}
	text := c.Clients
	if !strings.Contains(text, "{") {
		data, ok := c.readTextFile(c.NodeOf(&c.Clients), text)
		text = string(data)
		if !ok {
			return
		}
	}
	var err error
	if c.Messages, err = readRecording(text, c.Spec); err != nil {
		c.errorf(&c.Clients, "clients: %v", err)
	} else if n := len(c.Messages); n > 0 && c.end > 0 && c.Messages[n-1].At > c.end {
		c.errorf(&c.Clients, "clients: the last line, at %s, is after the end (%s)", FormatDuration(c.Messages[n-1].At),
			FormatDuration(c.end))
	}
}
