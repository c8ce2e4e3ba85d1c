package changes

import (
	"encoding/binary"
	"time"
)

// temporal is a MySQL date, time or both, in its parts. It need not be a valid calendar date.
type temporal struct {
	negative          bool
	year, month, day  int
	hour, minute, sec int
	micro             int
}

// appendDate appends the protocol's form of a DATE, DATETIME or TIMESTAMP: as short as it
// can be (MySQL source documentation, "Binary Protocol Value").
func (m temporal) appendDate(dst []byte) []byte {
	hasTime := m.hour|m.minute|m.sec != 0
	if !hasTime && m.micro == 0 && m.year|m.month|m.day == 0 {
		return dst
	}
	dst = append(binary.LittleEndian.AppendUint16(dst, uint16(m.year)), byte(m.month), byte(m.day))
	if !hasTime && m.micro == 0 {
		return dst
	}
	dst = append(dst, byte(m.hour), byte(m.minute), byte(m.sec))
	if m.micro == 0 {
		return dst
	}
	return binary.LittleEndian.AppendUint32(dst, uint32(m.micro))
}

// appendTime appends the protocol's form of a TIME.
func (m temporal) appendTime(dst []byte) []byte {
	if m.hour|m.minute|m.sec|m.micro == 0 {
		return dst
	}
	sign := byte(0)
	if m.negative {
		sign = 1
	}
	dst = binary.LittleEndian.AppendUint32(append(dst, sign), uint32(m.hour/24))
	dst = append(dst, byte(m.hour%24), byte(m.minute), byte(m.sec))
	if m.micro == 0 {
		return dst
	}
	return binary.LittleEndian.AppendUint32(dst, uint32(m.micro))
}

// decodeMicros returns the microseconds of a fraction of one to three bytes, each of which holds two digits.
func decodeMicros(fraction []byte) int {
	micros := int(bigEndian(fraction))
	for range 3 - len(fraction) {
		micros *= 100
	}
	return micros
}

// decodeDatetime2 decodes a DATETIME in the binary log's format, MYSQL_TYPE_DATETIME2.
func decodeDatetime2(value []byte) temporal {
	m := unpackDatetime(int64(bigEndian(value[:5])) - 1<<39)
	m.micro = decodeMicros(value[5:])
	return m
}

// unpackDatetime reads year*13+month, day, hour, minute and second from their bits.
func unpackDatetime(v int64) temporal {
	date, clock := v>>17, int(v&(1<<17-1))
	month := int(date >> 5)
	return temporal{year: month / 13, month: month % 13, day: int(date & 31), hour: clock >> 12, minute: clock >> 6 & 63, sec: clock & 63}
}

// decodeTimestamp2 decodes a TIMESTAMP in the binary log's format, MYSQL_TYPE_TIMESTAMP2.
func decodeTimestamp2(value []byte) temporal {
	seconds, micros := int64(bigEndian(value[:4])), decodeMicros(value[4:])
	if seconds == 0 && micros == 0 {
		return temporal{}
	}
	t := time.Unix(seconds, 0).UTC()
	return temporal{year: t.Year(), month: int(t.Month()), day: t.Day(), hour: t.Hour(), minute: t.Minute(), sec: t.Second(), micro: micros}
}

// decodeTime2 decodes a TIME in the binary log's format, MYSQL_TYPE_TIME2.
func decodeTime2(value []byte) temporal {
	// As one number, the fraction is negative when the whole is.
	fraction := value[3:]
	whole := int64(bigEndian(value)) - 1<<(8*len(value)-1)
	negative := whole < 0
	if negative {
		whole = -whole
	}
	seconds := int(whole >> (8 * len(fraction)))
	micros := int(whole & (1<<(8*len(fraction)) - 1))
	for range 3 - len(fraction) {
		micros *= 100
	}
	return temporal{negative: negative, hour: seconds >> 12 & 1023, minute: seconds >> 6 & 63, sec: seconds & 63, micro: micros}
}

// unix returns the seconds since 1970 of a date and time in UTC.
func (m temporal) unix() int64 {
	return time.Date(m.year, time.Month(m.month), m.day, m.hour, m.minute, m.sec, 0, time.UTC).Unix()
}
