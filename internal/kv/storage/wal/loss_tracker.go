package wal

// lossTracker accounts for missing records during replay.
//
// A gap in the serial numbers gives the number of records lost at a position. The sequence number of each partition's
// next record, or of its next checkpoint, gives how many of them belonged to that partition. If all lost records can be
// attributed this way, a partition with no later record has lost nothing. Otherwise it may have.
type lossTracker struct {
	scan     *segmentScan // the current segment
	isOldest bool         // the current segment is the oldest one
	damage   []Damage

	serial      uint32 // expected serial of the next record
	serialKnown bool   // serial is valid
	ordinal     uint64 // number of records applied so far

	lastGap           Position // position of the latest gap; Segment is 0 if there is none
	lastGapOrdinal    uint64   // value of ordinal at that gap
	gapOpen           bool     // the size of the last Damage is unknown until the next record is read
	lostRecords       int64    // missing records, excluding checkpoint records
	attributedRecords int64    // missing records that are attributed to a partition
}

// unknownLoss is a loss count too large ever to be fully attributed.
const unknownLoss = 1 << 40

func (t *lossTracker) begin(s *segmentScan, oldest bool) {
	t.scan, t.isOldest = s, oldest
	switch {
	case s.header == nil: // the next record may reveal how much is missing
		t.recordDamage(Damage{Segment: s.number, Bytes: recordsStart, Reason: "both copies of the segment header are unreadable"})
	case oldest:
		t.serial, t.serialKnown = s.header.firstSerial, true
	}
}

// recordDamage opens a gap at a position that should hold records.
func (t *lossTracker) recordDamage(d Damage) {
	t.damage = append(t.damage, d)
	t.lastGap, t.lastGapOrdinal = Position{d.Segment, d.Offset}, t.ordinal
	t.gapOpen = true
}

// hasGapBefore reports whether records are missing before rec.
func (t *lossTracker) hasGapBefore(rec *Record) bool {
	return t.gapOpen || t.serialKnown && rec.Serial != t.serial
}

// accountGapBefore accounts for the records missing before rec.
func (t *lossTracker) accountGapBefore(rec *Record) {
	if !t.serialKnown { // the header of the oldest segment is lost
		t.gapOpen = false
		if rec.Offset > recordsStart { // and so are its first records
			t.lostRecords += unknownLoss
		}
		return
	}
	t.advanceSerial(rec.Serial, rec.Position)
}

// advanceSerial accounts for the records missing between the last record read and serial.
func (t *lossTracker) advanceSerial(serial uint32, at Position) {
	n := serial - t.serial
	if n == 0 {
		t.gapOpen = false
		return
	}
	if !t.gapOpen {
		t.recordDamage(Damage{Segment: at.Segment, Offset: at.Offset, Reason: "records are missing before this offset"})
	}
	t.gapOpen = false
	t.damage[len(t.damage)-1].Records = n
	t.lostRecords += t.countLost(n)
	t.serial = serial
}

// countLost returns how many of the next n records count as lost. Checkpoint records do not count, because they only
// repeat earlier records. The exception is the checkpoint of the oldest segment, whose content exists nowhere else.
func (t *lossTracker) countLost(n uint32) int64 {
	h := t.scan.header
	if n >= 1<<31 || h == nil && t.isOldest {
		return unknownLoss
	}
	if h == nil {
		return int64(n)
	}
	from := int64(int32(h.firstSerial - t.serial))
	repeated := max(0, min(int64(n), from+int64(h.checkpointCount))-max(0, from))
	if repeated > 0 && t.isOldest {
		return unknownLoss
	}
	return int64(n) - repeated
}

// attribute records that the partition of n missing records is known.
func (t *lossTracker) attribute(n uint32) { t.attributedRecords += int64(n) }

// gapPosition returns the position of the records missing before rec.
func (t *lossTracker) gapPosition(rec *Record) Position {
	if t.lastGap.Segment != 0 {
		return t.lastGap
	}
	return rec.Position
}

// mayHaveLostRecords reports whether an unattributed loss could belong to a partition, because the partition has no
// record after the gap that would rule it out.
func (t *lossTracker) mayHaveLostRecords(v *partitionReplay) bool {
	return t.lostRecords > t.attributedRecords && v.lastOrdinal <= t.lastGapOrdinal
}

// accountLogEnd accounts for records missing at the end of the log, where no later record reveals the gap. The header
// may hold the next serial. If the last bytes are unreadable, any number of records may have followed them, unless the
// log was closed cleanly.
func (t *lossTracker) accountLogEnd(end int64) {
	h := t.scan.header
	at := Position{t.scan.number, end}
	closed := h != nil && h.status == statusClosed && h.syncedOffset == end
	if t.gapOpen && !closed {
		t.lostRecords += unknownLoss
	}
	switch {
	case h != nil && h.syncedOffset == end:
		t.advanceSerial(h.syncedSerial, at)
	case h != nil && h.checkpointEnd == end:
		t.advanceSerial(h.firstSerial+h.checkpointCount, at)
	}
	t.gapOpen = false
}
