package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"unsafe"

	"golang.org/x/sys/unix"
)

// flush writes the dirty pages of the folder's files to the device, so that the device's counters include them.
func (s *store) flush() error {
	return eachFile(s.folder, (*os.File).Sync)
}

// evict removes the folder's files from the page cache, and fails if a page stays. No process may have them mapped.
func (s *store) evict() error {
	return eachFile(s.folder, func(file *os.File) error {
		if err := file.Sync(); err != nil {
			return err
		}
		if err := unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED); err != nil {
			return os.NewSyscallError("fadvise", err)
		}
		return requireUncached(file)
	})
}

func requireUncached(file *os.File) error {
	info, err := file.Stat()
	if err != nil || info.Size() == 0 {
		return err
	}
	mapping, err := unix.Mmap(int(file.Fd()), 0, int(info.Size()), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return os.NewSyscallError("mmap", err)
	}
	defer unix.Munmap(mapping)
	pages := make([]byte, (len(mapping)+os.Getpagesize()-1)/os.Getpagesize())
	address, result := unsafe.Pointer(&mapping[0]), unsafe.Pointer(&pages[0])
	if _, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(address), uintptr(len(mapping)), uintptr(result)); errno != 0 {
		return os.NewSyscallError("mincore", errno)
	}
	for _, page := range pages {
		if page&1 != 0 {
			return fmt.Errorf("%s stays in the page cache", file.Name())
		}
	}
	return nil
}

// eachFile opens every regular file under a folder. It skips files that a running member deletes meanwhile.
func eachFile(folder string, visit func(*os.File) error) error {
	if _, err := os.Stat(folder); err != nil {
		return err
	}
	return filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			var file *os.File
			if file, err = os.Open(path); err == nil {
				err = errors.Join(visit(file), file.Close())
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}
