package localcluster

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"syscall"
	"time"
)

// process supervises one child process, restarting it until it is stopped.
type process struct {
	spec processSpec
	stop chan struct{} // closed to request a stop
	once sync.Once     // closes stop
	done chan struct{} // closed when supervision has ended

	mu    sync.Mutex
	state ProcessState // guarded by mu
	child *os.Process  // nil while not running; guarded by mu
}

// processSpec describes the process to run.
type processSpec struct {
	name    string
	binary  string
	args    []string
	env     []string // appended to the parent's environment
	logFile string   // stdout and stderr are appended here
	// restartDelay is the delay before a restart. A negative value disables restarts.
	restartDelay time.Duration
	// stopGrace is how long the program may take after SIGTERM before it is
	// killed.
	stopGrace time.Duration
	logger    *slog.Logger
}

// ProcessState is the supervisor's view of a node's process.
type ProcessState struct {
	PID      int `json:"pid"` // 0 while not running
	Restarts int `json:"restarts"`
	// LastExit describes the most recent exit, if any.
	LastExit string `json:"lastExit,omitempty"`
}

// startProcess starts a supervised process. It returns an error if the first start fails.
func startProcess(spec processSpec) (*process, error) {
	p := &process{spec: spec, stop: make(chan struct{}), done: make(chan struct{})}
	started := make(chan error, 1)
	go p.supervise(started)
	if err := <-started; err != nil {
		<-p.done
		return nil, fmt.Errorf("start node %s: %w", spec.name, err)
	}
	return p, nil
}

// State returns a snapshot of the process state.
func (p *process) State() ProcessState {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state
}

// Stop sends SIGTERM, then SIGKILL after the grace period, and waits for the process to exit.
func (p *process) Stop() {
	p.once.Do(func() { close(p.stop) })
	<-p.done
}

// Kill sends SIGKILL. The process is then restarted as after any other exit.
func (p *process) Kill() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.child == nil {
		return fmt.Errorf("node %s is not running", p.spec.name)
	}
	return p.child.Kill()
}

// supervise owns the child processes. It sends the outcome of the first start to
// started.
func (p *process) supervise(started chan<- error) {
	defer close(p.done)
	// The kernel ties the parent-death signal to the thread that created the child, so this thread must outlive the
	// child. It exits with the goroutine.
	runtime.LockOSThread()
	for first := true; ; first = false {
		ended, err := p.start()
		if first {
			started <- err
			if err != nil {
				return
			}
		}
		if err == nil && p.await(ended) {
			return
		}
		if err != nil {
			p.note("failed to start: " + err.Error())
		}
		if p.spec.restartDelay < 0 {
			p.spec.logger.Warn("node exited and will not be restarted", "node", p.spec.name, "exit", p.State().LastExit, "log", p.spec.logFile)
			<-p.stop
			return
		}
		p.spec.logger.Warn("node exited, restarting it", "node", p.spec.name, "exit", p.State().LastExit,
			"in", p.spec.restartDelay, "log", p.spec.logFile, "lastLine", lastLine(p.spec.logFile))
		select {
		case <-p.stop:
			return
		case <-time.After(p.spec.restartDelay):
		}
		p.mu.Lock()
		p.state.Restarts++
		p.mu.Unlock()
	}
}

// start starts the process and returns a channel that receives its exit error.
func (p *process) start() (<-chan error, error) {
	log, err := os.OpenFile(p.spec.logFile, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close() // the child has its own descriptor
	cmd := exec.Command(p.spec.binary, p.spec.args...)
	cmd.Args[0] = "kvnode" // kvctl acts as a node under this name
	cmd.Env = append(os.Environ(), p.spec.env...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = childAttributes()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p.mu.Lock()
	p.child, p.state.PID = cmd.Process, cmd.Process.Pid
	p.mu.Unlock()
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	return ended, nil
}

// await waits for the process to exit and reports whether a stop was requested.
func (p *process) await(ended <-chan error) (stopped bool) {
	select {
	case err := <-ended:
		p.noteExit(err)
		return false
	case <-p.stop:
	}
	p.signal(syscall.SIGTERM)
	select {
	case err := <-ended:
		p.noteExit(err)
		return true
	case <-time.After(p.spec.stopGrace):
	}
	p.spec.logger.Warn("node did not stop in time, killing it", "node", p.spec.name, "after", p.spec.stopGrace)
	p.signal(syscall.SIGKILL)
	p.noteExit(<-ended)
	return true
}

func (p *process) signal(s os.Signal) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.child != nil {
		_ = p.child.Signal(s) // it may have just exited
	}
}

func (p *process) noteExit(err error) {
	exit := "exit status 0"
	if err != nil {
		exit = err.Error()
	}
	p.note(exit)
}

func (p *process) note(exit string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.child, p.state.PID = nil, 0
	p.state.LastExit = exit
}

// lastLine returns the last line of a log, as a hint; empty if there is none.
func lastLine(name string) string {
	f, err := os.Open(name)
	if err != nil {
		return ""
	}
	defer f.Close()
	const most = 4 << 10
	if info, err := f.Stat(); err == nil && info.Size() > most {
		if _, err := f.Seek(-most, io.SeekEnd); err != nil {
			return ""
		}
	}
	var line string
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if lines.Text() != "" {
			line = lines.Text()
		}
	}
	return line
}
