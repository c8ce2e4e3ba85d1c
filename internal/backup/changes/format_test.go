package changes

import (
	"encoding/binary"
	"hash/crc32"
	"testing"

	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/stretchr/testify/assert"
)

// The first binary log file after a start has a time of creation. A replica verifies the checksum of what it is sent in its place.
func TestFormatEventHasValidChecksumAfterClearingCreationTime(t *testing.T) {
	created := func(at uint32) []byte {
		raw := binary.LittleEndian.AppendUint32(make([]byte, replication.EventHeaderSize+2+50), at)
		raw = append(raw, replication.EventHeaderSize, 0, 13, 0, byte(replication.BINLOG_CHECKSUM_ALG_CRC32))
		return binary.LittleEndian.AppendUint32(raw, crc32.ChecksumIEEE(raw))
	}
	assert.Equal(t, created(0), withoutCreationTime(created(1_798_000_000)))
}
