package sim

import (
	"encoding/binary"
	"io"
	"time"
)

// encodedEventLog stores the trace events of a run in encoded form. Kept as structs, hundreds of thousands of events with eight
// strings each would cost the garbage collector more than the cluster state does. Recurring strings (machines, reasons)
// are interned. Messages are stored inline, and so are object names, since most objects appear only a few times; only
// Routine events intern their object names.
type encodedEventLog struct {
	chunks          []*eventChunk
	length          int
	internedStrings []string // interned strings, indexed by ID minus 1
	internIDs       map[string]uint64
}

// eventChunk holds historyChunkSize encoded events. The last chunk of a history may hold fewer.
type eventChunk struct {
	endOffsets [historyChunkSize]uint32 // end offset of each event in data
	data       []byte
}

const historyChunkSize = 512

// hasDetailsFlag is set in the first byte of an encoded event (its level) if the event has Details.
const hasDetailsFlag = 0x80

func (l *encodedEventLog) add(e *Event) {
	place := l.length % historyChunkSize
	if place == 0 {
		c := &eventChunk{}
		if n := len(l.chunks); n > 0 { // Size the new chunk like the previous one, so that it rarely has to grow.
			c.data = make([]byte, 0, len(l.chunks[n-1].data)*9/8)
		}
		l.chunks = append(l.chunks, c)
	}
	c := l.chunks[len(l.chunks)-1]
	object, related := uint64(len(e.Object))<<1, uint64(len(e.Related))<<1
	if e.Level == LevelRoutine {
		object, related = l.intern(e.Object)<<1|1, l.intern(e.Related)<<1|1
	}
	first := byte(e.Level)
	if e.Details != (Details{}) {
		first |= hasDetailsFlag
	}
	b := append(c.data, first)
	for _, n := range [...]uint64{uint64(e.T), uint64(e.Cause), uint64(e.Since), uint64(e.Wait), l.intern(e.Machine),
		l.intern(e.Component), l.intern(e.Reason), l.intern(e.Setting), object, related} {
		b = binary.AppendUvarint(b, n)
	}
	if first&hasDetailsFlag != 0 {
		for _, n := range [...]uint64{l.intern(e.How), l.intern(e.Name), uint64(e.Count), uint64(e.Total)} {
			b = binary.AppendUvarint(b, n)
		}
	}
	if e.Level != LevelRoutine {
		b = append(append(b, e.Object...), e.Related...)
	}
	c.data = append(b, e.Message...)
	c.endOffsets[place] = uint32(len(c.data))
	l.length++
}

// hashLastChunk writes the given number and the newest chunk to a hash.
func (l *encodedEventLog) hashLastChunk(to io.Writer, number uint64) {
	c := l.chunks[len(l.chunks)-1]
	ends := binary.LittleEndian.AppendUint64(make([]byte, 0, 8+4*historyChunkSize), number)
	for _, end := range c.endOffsets {
		ends = binary.LittleEndian.AppendUint32(ends, end)
	}
	_, _ = to.Write(ends) // writing to a hash never fails
	_, _ = to.Write(c.data)
}

// hashInternedStrings writes the interned strings to a hash.
func (l *encodedEventLog) hashInternedStrings(to io.Writer) {
	for _, text := range l.internedStrings {
		_, _ = io.WriteString(to, text+"\x00")
	}
}

func (l *encodedEventLog) intern(text string) uint64 {
	if text == "" {
		return 0
	}
	n, ok := l.internIDs[text]
	if !ok {
		if l.internIDs == nil {
			l.internIDs = map[string]uint64{}
		}
		l.internedStrings = append(l.internedStrings, text)
		n = uint64(len(l.internedStrings))
		l.internIDs[text] = n
	}
	return n
}

// level returns the level of the event with the given ID. It decodes only the first byte.
func (l *encodedEventLog) level(id EventID) Level {
	c := l.chunks[(id-1)/historyChunkSize]
	place := int(id-1) % historyChunkSize
	return Level(c.data[c.startOffset(place)] &^ hasDetailsFlag)
}

// time returns the time of the event with the given ID. It decodes only the field that follows the level.
func (l *encodedEventLog) time(id EventID) Time {
	c := l.chunks[(id-1)/historyChunkSize]
	place := int(id-1) % historyChunkSize
	t, _ := binary.Uvarint(c.data[c.startOffset(place)+1:])
	return Time(t)
}

// event decodes and returns the event with the given ID.
func (l *encodedEventLog) event(id EventID) Event {
	c := l.chunks[(id-1)/historyChunkSize]
	place := int(id-1) % historyChunkSize
	return l.decode(id, string(c.data[c.startOffset(place):c.endOffsets[place]]))
}

// appendEventsFrom appends all events from the given ID onward to events. Messages from the same chunk share one allocation.
func (l *encodedEventLog) appendEventsFrom(id EventID, events []Event) []Event {
	for id <= EventID(l.length) {
		c := l.chunks[(id-1)/historyChunkSize]
		place := int(id-1) % historyChunkSize
		begin := c.startOffset(place)
		text := string(c.data[begin:])
		for ; place < historyChunkSize && id <= EventID(l.length); place, id = place+1, id+1 {
			events = append(events, l.decode(id, text[c.startOffset(place)-begin:c.endOffsets[place]-begin]))
		}
	}
	return events
}

func (c *eventChunk) startOffset(place int) uint32 {
	if place == 0 {
		return 0
	}
	return c.endOffsets[place-1]
}

func (l *encodedEventLog) decode(id EventID, text string) Event {
	level, rest := Level(text[0]&^hasDetailsFlag), text[1:]
	var numbers [10]uint64
	for i := range numbers {
		numbers[i], rest = cutUvarint(rest)
	}
	e := Event{Seq: id, Level: level, T: Time(numbers[0]), Cause: EventID(numbers[1]), Since: EventID(numbers[2]),
		Wait: time.Duration(numbers[3]), Machine: l.internedString(numbers[4]), Component: l.internedString(numbers[5]),
		Reason: l.internedString(numbers[6]), Setting: l.internedString(numbers[7])}
	if text[0]&hasDetailsFlag != 0 {
		var more [4]uint64
		for i := range more {
			more[i], rest = cutUvarint(rest)
		}
		e.Details = Details{How: l.internedString(more[0]), Name: l.internedString(more[1]), Count: int64(more[2]), Total: int64(more[3])}
	}
	e.Object, rest = l.decodeObjectName(numbers[8], rest)
	e.Related, e.Message = l.decodeObjectName(numbers[9], rest)
	return e
}

func (l *encodedEventLog) internedString(number uint64) string {
	if number == 0 {
		return ""
	}
	return l.internedStrings[number-1]
}

// decodeObjectName decodes an object name. If n is odd, n>>1 is the ID of an interned string; otherwise the name is the first
// n>>1 bytes of rest.
func (l *encodedEventLog) decodeObjectName(n uint64, rest string) (name, after string) {
	if n&1 == 1 {
		return l.internedString(n >> 1), rest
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
