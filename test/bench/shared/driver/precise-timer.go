package main

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// preciseTimer sleeps on a timerfd. Go's own timers can be a millisecond late, which is as long as a whole request.
type preciseTimer struct {
	descriptor int
	file       *os.File
}

func newPreciseTimer() (*preciseTimer, error) {
	descriptor, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("timerfd_create", err)
	}
	return &preciseTimer{descriptor, os.NewFile(uintptr(descriptor), "timerfd")}, nil
}

func (t *preciseTimer) sleepUntil(due time.Time) error {
	remaining := time.Until(due)
	if remaining <= 0 {
		return nil
	}
	setting := unix.ItimerSpec{Value: unix.NsecToTimespec(remaining.Nanoseconds())}
	if err := unix.TimerfdSettime(t.descriptor, 0, &setting, nil); err != nil {
		return os.NewSyscallError("timerfd_settime", err)
	}
	var expirations [8]byte
	_, err := t.file.Read(expirations[:])
	return err
}

func (t *preciseTimer) close() {
	t.file.Close()
}
