package sim

import (
	"encoding/binary"
	"io"
	"time"
)

// history stores the trace events of a run in encoded form. Kept as structs, hundreds of thousands of events with eight
// strings each would cost the garbage collector more than the cluster state does. Recurring strings (machines, reasons)
// are interned. Messages are stored inline, and so are object names, since most objects appear only a few times; only
// Routine events intern their object names.
type history struct {
	chunks []*chunk
	length int
	texts  []string // interned strings, indexed by ID minus 1
	number map[string]uint64
}

// chunk holds chunkSize encoded events. The last chunk of a history may hold fewer.
type chunk struct {
	ends [chunkSize]uint32 // end offset of each event in data
	data []byte
}

const chunkSize = 512

// hasDetailsFlag is set in the first byte of an encoded event (its level) if the event has Details.
const detailed = 0x80

func (h *history) add(e *Event) {
	place := h.length % chunkSize
	if place == 0 {
		c := &chunk{}
		if n := len(h.chunks); n > 0 { // Size the new chunk like the previous one, so that it rarely has to grow.
			c.data = make([]byte, 0, len(h.chunks[n-1].data)*9/8)
		}
		h.chunks = append(h.chunks, c)
	}
	c := h.chunks[len(h.chunks)-1]
	object, related := uint64(len(e.Object))<<1, uint64(len(e.Related))<<1
	if e.Level == Routine {
		object, related = h.numberOf(e.Object)<<1|1, h.numberOf(e.Related)<<1|1
	}
	first := byte(e.Level)
	if e.Details != (Details{}) {
		first |= detailed
	}
	b := append(c.data, first)
	for _, n := range [...]uint64{uint64(e.T), uint64(e.Cause), uint64(e.Since), uint64(e.Wait), h.numberOf(e.Machine),
		h.numberOf(e.Component), h.numberOf(e.Reason), h.numberOf(e.Setting), object, related} {
		b = binary.AppendUvarint(b, n)
	}
	if first&detailed != 0 {
		for _, n := range [...]uint64{h.numberOf(e.How), h.numberOf(e.Name), uint64(e.Count), uint64(e.Of)} {
			b = binary.AppendUvarint(b, n)
		}
	}
	if e.Level != Routine {
		b = append(append(b, e.Object...), e.Related...)
	}
	c.data = append(b, e.Message...)
	c.ends[place] = uint32(len(c.data))
	h.length++
}

// hashLastChunk writes the given number and the newest chunk to a hash.
func (h *history) hash(to io.Writer, number uint64) {
	c := h.chunks[len(h.chunks)-1]
	ends := binary.LittleEndian.AppendUint64(make([]byte, 0, 8+4*chunkSize), number)
	for _, end := range c.ends {
		ends = binary.LittleEndian.AppendUint32(ends, end)
	}
	_, _ = to.Write(ends) // writing to a hash never fails
	_, _ = to.Write(c.data)
}

// hashInterned writes the interned strings to a hash.
func (h *history) hashTexts(to io.Writer) {
	for _, text := range h.texts {
		_, _ = io.WriteString(to, text+"\x00")
	}
}

func (h *history) numberOf(text string) uint64 {
	if text == "" {
		return 0
	}
	n, ok := h.number[text]
	if !ok {
		if h.number == nil {
			h.number = map[string]uint64{}
		}
		h.texts = append(h.texts, text)
		n = uint64(len(h.texts))
		h.number[text] = n
	}
	return n
}

// level returns the level of the event with the given ID. It decodes only the first byte.
func (h *history) level(id EventID) Level {
	c, place := h.chunks[(id-1)/chunkSize], int(id-1)%chunkSize
	return Level(c.data[c.begin(place)] &^ detailed)
}

// time returns the time of the event with the given ID. It decodes only the field that follows the level.
func (h *history) time(id EventID) Time {
	c, place := h.chunks[(id-1)/chunkSize], int(id-1)%chunkSize
	t, _ := binary.Uvarint(c.data[c.begin(place)+1:])
	return Time(t)
}

// event decodes and returns the event with the given ID.
func (h *history) at(id EventID) Event {
	c, place := h.chunks[(id-1)/chunkSize], int(id-1)%chunkSize
	return h.read(id, string(c.data[c.begin(place):c.ends[place]]))
}

// appendFrom appends all events from the given ID onward to events. Messages from the same chunk share one allocation.
func (h *history) appendFrom(id EventID, events []Event) []Event {
	for id <= EventID(h.length) {
		c, place := h.chunks[(id-1)/chunkSize], int(id-1)%chunkSize
		begin := c.begin(place)
		text := string(c.data[begin:])
		for ; place < chunkSize && id <= EventID(h.length); place, id = place+1, id+1 {
			events = append(events, h.read(id, text[c.begin(place)-begin:c.ends[place]-begin]))
		}
	}
	return events
}

func (c *chunk) begin(place int) uint32 {
	if place == 0 {
		return 0
	}
	return c.ends[place-1]
}

func (h *history) read(id EventID, text string) Event {
	level, rest := Level(text[0]&^detailed), text[1:]
	var numbers [10]uint64
	for i := range numbers {
		numbers[i], rest = cutUvarint(rest)
	}
	e := Event{Seq: id, Level: level, T: Time(numbers[0]), Cause: EventID(numbers[1]), Since: EventID(numbers[2]),
		Wait: time.Duration(numbers[3]), Machine: h.text(numbers[4]), Component: h.text(numbers[5]),
		Reason: h.text(numbers[6]), Setting: h.text(numbers[7])}
	if text[0]&detailed != 0 {
		var more [4]uint64
		for i := range more {
			more[i], rest = cutUvarint(rest)
		}
		e.Details = Details{How: h.text(more[0]), Name: h.text(more[1]), Count: int64(more[2]), Of: int64(more[3])}
	}
	e.Object, rest = h.cutName(numbers[8], rest)
	e.Related, e.Message = h.cutName(numbers[9], rest)
	return e
}

func (h *history) text(number uint64) string {
	if number == 0 {
		return ""
	}
	return h.texts[number-1]
}

// cutName decodes an object name. If n is odd, n>>1 is the ID of an interned string; otherwise the name is the first
// n>>1 bytes of rest.
func (h *history) cutName(n uint64, rest string) (name, after string) {
	if n&1 == 1 {
		return h.text(n >> 1), rest
	}
	return rest[:n>>1], rest[n>>1:]
}

// cutUvarint decodes the varint at the start of text, as written by binary.AppendUvarint, and returns the remainder.
func cutUvarint(text string) (n uint64, rest string) {
	for i := 0; ; i++ {
		n |= uint64(text[i]&0x7f) << (7 * i)
		if text[i] < 0x80 {
			return n, text[i+1:]
		}
	}
}
