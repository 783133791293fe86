package wal

// lossTracker accounts for missing records during replay.
//
// A gap in the serial numbers gives the number of records lost at a position. The sequence number of each partition's
// next record, or of its next checkpoint, gives how many of them belonged to that partition. If all lost records can be
// attributed this way, a partition with no later record has lost nothing. Otherwise it may have.
type account struct {
	scan   *segmentScan // the current segment
	oldest bool         // the current segment is the oldest one
	damage []Damage

	serial  uint32 // expected serial of the next record
	started bool   // serial is valid
	ordinal uint64 // number of records applied so far

	hole     Place  // position of the latest gap; Segment is 0 if there is none
	holeAt   uint64 // value of ordinal at that gap
	open     bool   // the size of the last Damage is unknown until the next record is read
	lostSum  int64  // missing records, excluding checkpoint records
	foundSum int64  // missing records that are attributed to a partition
}

// unknownLoss is a loss count too large ever to be fully attributed.
const unknownLoss = 1 << 40

func (a *account) begin(s *segmentScan, oldest bool) {
	a.scan, a.oldest = s, oldest
	switch {
	case s.header == nil: // the next record may reveal how much is missing
		a.bad(Damage{Segment: s.number, Bytes: recordsStart, Reason: "both copies of the segment header are unreadable"})
	case oldest:
		a.serial, a.started = s.header.firstSerial, true
	}
}

// recordDamage opens a gap at a position that should hold records.
func (a *account) bad(d Damage) {
	a.damage = append(a.damage, d)
	a.hole, a.holeAt = Place{d.Segment, d.Offset}, a.ordinal
	a.open = true
}

// hasGapBefore reports whether records are missing before rec.
func (a *account) misses(rec *Record) bool {
	return a.open || a.started && rec.Serial != a.serial
}

// accountGapBefore accounts for the records missing before rec.
func (a *account) jump(rec *Record) {
	if !a.started { // the header of the oldest segment is lost
		a.open = false
		if rec.Offset > recordsStart { // and so are its first records
			a.lostSum += unknownLoss
		}
		return
	}
	a.reach(rec.Serial, rec.Place)
}

// advanceSerial accounts for the records missing between the last record read and serial.
func (a *account) reach(serial uint32, at Place) {
	n := serial - a.serial
	if n == 0 {
		a.open = false
		return
	}
	if !a.open {
		a.bad(Damage{Segment: at.Segment, Offset: at.Offset, Reason: "records are missing before this offset"})
	}
	a.open = false
	a.damage[len(a.damage)-1].Records = n
	a.lostSum += a.lossOf(n)
	a.serial = serial
}

// countLost returns how many of the next n records count as lost. Checkpoint records do not count, because they only
// repeat earlier records. The exception is the checkpoint of the oldest segment, whose content exists nowhere else.
func (a *account) lossOf(n uint32) int64 {
	h := a.scan.header
	if n >= 1<<31 || h == nil && a.oldest {
		return unknownLoss
	}
	if h == nil {
		return int64(n)
	}
	from := int64(int32(h.firstSerial - a.serial))
	repeated := max(0, min(int64(n), from+int64(h.checkpointCount))-max(0, from))
	if repeated > 0 && a.oldest {
		return unknownLoss
	}
	return int64(n) - repeated
}

// attribute records that the partition of n missing records is known.
func (a *account) belong(n uint32) { a.foundSum += int64(n) }

// gapPosition returns the position of the records missing before rec.
func (a *account) placeOfLoss(rec *Record) Place {
	if a.hole.Segment != 0 {
		return a.hole
	}
	return rec.Place
}

// mayHaveLostRecords reports whether an unattributed loss could belong to a partition, because the partition has no
// record after the gap that would rule it out.
func (a *account) mayMiss(v *view) bool {
	return a.lostSum > a.foundSum && v.seen <= a.holeAt
}

// accountLogEnd accounts for records missing at the end of the log, where no later record reveals the gap. The header
// may hold the next serial. If the last bytes are unreadable, any number of records may have followed them, unless the
// log was closed cleanly.
func (a *account) end(end int64) {
	h := a.scan.header
	at := Place{a.scan.number, end}
	closed := h != nil && h.status == statusClosed && h.notedOffset == end
	if a.open && !closed {
		a.lostSum += unknownLoss
	}
	switch {
	case h != nil && h.notedOffset == end:
		a.reach(h.notedSerial, at)
	case h != nil && h.checkpointEnd == end:
		a.reach(h.firstSerial+h.checkpointCount, at)
	}
	a.open = false
}
