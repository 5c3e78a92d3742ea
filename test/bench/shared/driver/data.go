package main

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
)

const (
	prefix     = "/registry/pods/"
	namespaces = 256
	valueText  = `{"name":"app","image":"registry.example/app:1.0","ready":true},`
)

// keyID scatters the numbers of the keys without collisions. Keys sort in the order of their IDs.
func keyID(number int) uint64 {
	id := uint64(number+1) * 0x9e3779b97f4a7c15
	id ^= id >> 32
	return id * 0xd6e8feb86659fd93
}

func namespaceOf(id uint64) int {
	return int(id >> 56)
}

func namespacePrefix(namespace int) string {
	return fmt.Sprintf("%steam-%02x/", prefix, namespace)
}

func keyOf(id uint64) string {
	return fmt.Sprintf("%sapp-%016x", namespacePrefix(namespaceOf(id)), id)
}

func podKey(number int) string {
	return keyOf(keyID(number))
}

func (s *store) randomKey() string {
	return podKey(rand.IntN(s.keys))
}

// sortedIDs returns the IDs of all keys in the order in which a list returns them.
func (s *store) sortedIDs() []uint64 {
	ids := make([]uint64, s.keys)
	for number := range ids {
		ids[number] = keyID(number)
	}
	slices.Sort(ids)
	return ids
}

func (s *store) newValue() string {
	return s.newValueOf(s.valueBytes)
}

func (s *store) newValueOf(size int) string {
	return s.drawValue(rand.Uint64, size)
}

// drawValue returns random bytes and then repeated text. Its compressed size is about that of the random bytes.
func (s *store) drawValue(random func() uint64, size int) string {
	value := make([]byte, 0, size+len(valueText)+8)
	for len(value) < size/s.compression {
		value = binary.LittleEndian.AppendUint64(value, random())
	}
	for len(value) < size {
		value = append(value, valueText...)
	}
	return string(value[:size])
}
