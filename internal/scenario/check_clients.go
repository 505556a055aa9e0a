package scenario

import "strings"

// checkRecordedClientTraffic loads and validates the recorded traffic of real clients, such as kubectl, that a saved session replays.
func (c *validator) checkRecordedClientTraffic() {
	if c.RecordedClientTraffic == "" {
		return
	}
	text := c.RecordedClientTraffic
	if !strings.Contains(text, "{") {
		data, ok := c.readTextFile(c.NodeOf(&c.RecordedClientTraffic), text)
		text = string(data)
		if !ok {
			return
		}
	}
	var err error
	if c.ClientMessages, err = readRecordedClientTraffic(text, c.Spec); err != nil {
		c.errorf(&c.RecordedClientTraffic, "clients: %v", err)
	} else if n := len(c.ClientMessages); n > 0 && c.runEndTime > 0 && c.ClientMessages[n-1].At > c.runEndTime {
		c.errorf(&c.RecordedClientTraffic, "clients: the last line, at %s, is after the end (%s)", FormatDuration(c.ClientMessages[n-1].At),
			FormatDuration(c.runEndTime))
	}
}
