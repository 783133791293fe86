package tcp

import "golang.org/x/sys/unix"

// HasHungUp reports whether the other end of a socket has stopped sending. Unlike a read, it can tell while earlier data is still unread.
func HasHungUp(fd uintptr) bool {
	events := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
	_, _ = unix.Poll(events, 0) // if interrupted, the next poll reports it
	return events[0].Revents != 0
}
