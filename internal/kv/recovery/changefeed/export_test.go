package changefeed

// Usage returns the memory of the feed's stores, and the size of its temporary files.
func (f *Feed) Usage() (memory, files int64) {
	s := f.replay.spiller
	return memoryOf(s.stores), s.volume.Files.Bytes()
}

// Spill moves all values to the files, and cleans those.
func (f *Feed) Spill() {
	s := f.replay.spiller
	s.spillAt, s.cleanAt = 0, 0
	s.run()
}
