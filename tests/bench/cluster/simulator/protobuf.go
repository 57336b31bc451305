// Protobuf without schemas. The messages of Steersman and Kubernetes have equal field numbers.

package main

import (
	"encoding/binary"
	"time"
)

type msg []byte

func (m msg) each(visit func(number int, value msg, integer uint64, whole []byte)) {
	for len(m) > 0 {
		tag, n := binary.Uvarint(m)
		integer, k := binary.Uvarint(m[n:])
		end, value := n+k, msg(nil)
		if tag&7 == 2 {
			value, end = m[end:end+int(integer)], end+int(integer)
		}
		visit(int(tag>>3), value, integer, m[:end])
		m = m[end:]
	}
}

func (m msg) all(number int) (found []msg) {
	m.each(func(n int, value msg, _ uint64, _ []byte) {
		if n == number {
			found = append(found, value)
		}
	})
	return
}

func (m msg) at(path ...int) msg {
	for _, number := range path {
		var found msg
		m.each(func(n int, value msg, _ uint64, _ []byte) {
			if n == number {
				found = value
			}
		})
		m = found
	}
	return m
}

func (m msg) text(path ...int) string { return string(m.at(path...)) }

func (m msg) number(number int) (found int) {
	m.each(func(n int, _ msg, integer uint64, _ []byte) {
		if n == number {
			found = int(integer)
		}
	})
	return
}

func (m msg) without(number int) (kept msg) {
	m.each(func(n int, _ msg, _ uint64, whole []byte) {
		if n != number {
			kept = append(kept, whole...)
		}
	})
	return
}

// build takes pairs of a field's number and its value.
func build(pairs ...any) msg { return msg{}.with(pairs...) }

func (m msg) with(pairs ...any) msg {
	for i := 0; i < len(pairs); i += 2 {
		tag := uint64(pairs[i].(int)) << 3
		switch value := pairs[i+1].(type) {
		case int:
			m = binary.AppendUvarint(binary.AppendUvarint(m, tag), uint64(value))
		case string:
			m = append(binary.AppendUvarint(binary.AppendUvarint(m, tag|2), uint64(len(value))), value...)
		case msg:
			m = append(binary.AppendUvarint(binary.AppendUvarint(m, tag|2), uint64(len(value))), value...)
		}
	}
	return m
}

func now() msg { return build(1, int(time.Now().Unix())) }
