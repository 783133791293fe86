//go:build linux

package chaos

import (
	"fmt"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"
)

// process is a supervised child process. It is kept running unless a fault holds it down or pauses it.
type process struct {
	name    string
	args    []string // args[0] is the binary
	logFile string   // stdout and stderr are appended to it
	// launch calls start in the network namespace that the process should inherit.
	launch func(start func() error) error
	// onUnexpectedExit is called when the process exits on its own, before it is restarted.
	onUnexpectedExit func(how string)

	mu     sync.Mutex
	cmd    *exec.Cmd     // nil while not running; guarded by mu
	exited chan struct{} // closed when cmd has exited; guarded by mu
	holds  int           // number of faults holding it down; guarded by mu
	pauses int           // number of faults pausing it; guarded by mu
	closed bool          // it is never restarted; guarded by mu
}

// startDelay is the delay before a restart after an unexpected exit.
const startDelay = 500 * time.Millisecond

// start starts the process unless it is running, held down or closed. The caller must hold mu.
func (p *process) start() error {
	if p.cmd != nil || p.holds > 0 || p.closed {
		return nil
	}
	log, err := os.OpenFile(p.logFile, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(p.args[0], p.args[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := p.launch(cmd.Start); err != nil {
		return fmt.Errorf("start %s: %w", p.name, err)
	}
	ended := make(chan struct{})
	p.cmd, p.exited = cmd, ended
	if p.pauses > 0 {
		_ = cmd.Process.Signal(syscall.SIGSTOP)
	}
	go p.wait(cmd, ended)
	return nil
}

// run starts the process for the first time.
func (p *process) run() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.start()
}

// wait waits for cmd to exit, and restarts the process if the exit was unexpected.
func (p *process) wait(cmd *exec.Cmd, ended chan struct{}) {
	err := cmd.Wait()
	close(ended)
	p.mu.Lock()
	unexpected := p.cmd == cmd
	if unexpected {
		p.cmd = nil
	}
	p.mu.Unlock()
	if !unexpected {
		return
	}
	how := "exit status 0"
	if err != nil {
		how = err.Error()
	}
	p.onUnexpectedExit(how)
	time.Sleep(startDelay)
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.start(); err != nil {
		p.onUnexpectedExit(err.Error())
	}
}

// stopTimeout is how long a process may take to exit after SIGTERM.
const stopTimeout = time.Minute

// hold stops the process with a signal and keeps it down until release is called. It returns an error if the process
// did not exit in time and had to be killed.
func (p *process) hold(signal syscall.Signal) (release func() error, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.holds++
	err = p.terminate(signal)
	return func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.holds--
		return p.start()
	}, err
}

// terminate signals the process, if it is running, and waits for it to exit. The caller must hold mu.
func (p *process) terminate(signal syscall.Signal) error {
	cmd, ended := p.cmd, p.exited
	if cmd == nil {
		return nil
	}
	p.cmd = nil
	_ = cmd.Process.Signal(signal) // it may have just exited
	if signal != syscall.SIGKILL {
		_ = cmd.Process.Signal(syscall.SIGCONT)
		select {
		case <-ended:
			return nil
		case <-time.After(stopTimeout):
		}
		_ = cmd.Process.Signal(syscall.SIGABRT) // makes the Go runtime dump all stacks
		select {
		case <-ended:
		case <-time.After(10 * time.Second):
			_ = cmd.Process.Kill()
			<-ended
		}
		return fmt.Errorf("%s had not exited %v after signal %d", p.name, stopTimeout, signal)
	}
	<-ended
	return nil
}

// pause stops the process with SIGSTOP until the returned function is called.
func (p *process) pause() (resume func()) {
	signal := func(by int) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.pauses += by
		if p.cmd == nil {
			return
		}
		if p.pauses > 0 {
			_ = p.cmd.Process.Signal(syscall.SIGSTOP)
		} else {
			_ = p.cmd.Process.Signal(syscall.SIGCONT)
		}
	}
	signal(1)
	return func() { signal(-1) }
}

// close stops the process permanently.
func (p *process) close(signal syscall.Signal) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	return p.terminate(signal)
}
