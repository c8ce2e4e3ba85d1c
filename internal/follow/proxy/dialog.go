package proxy

import "encoding/binary"

// dialog follows a connection by the frames of its packets, the kind of each command and the server's status flags, to know where a
// transaction ends. It reads no statement and changes no byte. At anything that it does not expect it gives up for good.
type dialog struct {
	client, server framer
	greeted        bool
	introduced     bool // the client has said what it is capable of
	opaque         bool // TLS, compression, or something unexpected
	withoutEOF     bool // clientDeprecateEOF
	uploading      bool // the client sends the file of LOAD DATA LOCAL
	wantsPassword  bool // the server's latest message asks for caching_sha2_password's full authentication

	awaited []answer // what the server has still to send, the oldest first
	skip    int      // how many messages are left of the answer definitions
	rest    position // where the connection is when nothing is awaited
}

// position is where a connection is in its work.
type position int

const (
	unknown       position = iota
	betweenWork            // no command is under way, and no transaction is open
	inTransaction          // no command is under way
	inCommand
)

// answer is what the server sends next for a command.
type answer int

const (
	loginResult answer = iota // messages of authentication, up to OK or an error
	result                    // OK, an error, a request for a file, or the beginning of rows
	columns                   // definitions up to an EOF packet, and then rows
	rows                      // anything up to an EOF packet
	prepared                  // the first message for COM_STMT_PREPARE
	definitions               // those of a prepared statement's parameters and columns
	oneText
)

// The commands of the protocol that applications send.
const (
	comQuit             = 0x01
	comInitDB           = 0x02
	comQuery            = 0x03
	comFieldList        = 0x04
	comRefresh          = 0x07
	comStatistics       = 0x09
	comProcessKill      = 0x0c
	comPing             = 0x0e
	comChangeUser       = 0x11
	comStmtPrepare      = 0x16
	comStmtExecute      = 0x17
	comStmtSendLongData = 0x18
	comStmtClose        = 0x19
	comStmtReset        = 0x1a
	comSetOption        = 0x1b
	comStmtFetch        = 0x1c
	comResetConnection  = 0x1f
)

const (
	// protocolVersion is the first byte of a greeting.
	protocolVersion = 10
	// fullAuthentication follows moreAuthPacket when the server has no cache entry for the account.
	fullAuthentication = 0x04
	// errorDeadlock is ER_LOCK_DEADLOCK, after which the transaction is rolled back.
	errorDeadlock = 1213
	// mostAwaited bounds the memory for a client that sends commands and takes no answers.
	mostAwaited = 1024
)

func (d *dialog) position() position {
	switch {
	case d.opaque:
		return unknown
	case !d.idle():
		return inCommand
	}
	return d.rest
}

// idle says whether every command is known to have its whole answer.
func (d *dialog) idle() bool { return d.expectsCommand() && len(d.awaited) == 0 && d.server.between() }

// expectsCommand says whether the client's next byte is known to begin a command.
func (d *dialog) expectsCommand() bool {
	return !d.opaque && d.introduced && d.client.between() && !d.uploading && !d.loggingIn()
}

func (d *dialog) loggingIn() bool { return len(d.awaited) > 0 && d.awaited[0] == loginResult }

func (d *dialog) fromClient(b []byte) {
	for len(b) > 0 && !d.opaque {
		m, rest, whole := d.client.next(b)
		b, d.opaque = rest, whole && !d.request(m)
	}
}

func (d *dialog) fromServer(b []byte) {
	for len(b) > 0 && !d.opaque {
		m, rest, whole := d.server.next(b)
		b, d.opaque = rest, whole && !d.reply(m)
	}
}

// request notes a message of the client, and says whether the dialog can still be followed.
func (d *dialog) request(m message) bool {
	switch {
	case !d.introduced:
		return d.introduce(m)
	case d.uploading:
		d.uploading = len(m.start) > 0
		return true
	case m.number != 0:
		return d.loggingIn()
	case len(m.start) == 0 || len(d.awaited) == mostAwaited:
		return false
	}
	switch m.start[0] {
	case comQuit, comStmtSendLongData, comStmtClose: // they get no answer
	case comQuery, comStmtExecute, comInitDB, comRefresh, comProcessKill, comPing, comStmtReset, comResetConnection:
		d.awaited = append(d.awaited, result)
	case comFieldList, comStmtFetch, comSetOption:
		d.awaited = append(d.awaited, rows)
	case comStmtPrepare:
		d.awaited = append(d.awaited, prepared)
	case comStatistics:
		d.awaited = append(d.awaited, oneText)
	case comChangeUser:
		d.awaited = append(d.awaited, loginResult)
	default:
		return false
	}
	return true
}

func (d *dialog) introduce(m message) bool {
	if !d.greeted || len(m.start) < 4 {
		return false
	}
	can := binary.LittleEndian.Uint32(m.start)
	d.introduced, d.withoutEOF, d.awaited = true, can&clientDeprecateEOF != 0, append(d.awaited, loginResult)
	return can&clientProtocol41 != 0 && can&(clientSSL|clientCompress|clientZstd|clientOptionalMetadata) == 0
}

// reply notes a message of the server, and says whether the dialog can still be followed.
func (d *dialog) reply(m message) bool {
	if len(m.start) == 0 {
		return false
	}
	first := m.start[0]
	switch {
	case !d.greeted:
		d.greeted = true
		return first == protocolVersion
	case len(d.awaited) == 0 || d.uploading:
		return false
	case first == errorPacket:
		d.failed(m)
		return true
	}
	switch d.awaited[0] {
	case loginResult:
		d.wantsPassword = first == moreAuthPacket && len(m.start) == 2 && m.start[1] == fullAuthentication
		return first != okPacket || d.ended(statusOfOK(m.start))
	case result:
		return d.beginResult(m)
	case columns, rows:
		return first != eofPacket || m.long || d.endList(m) // only a row of 16 MB begins like an EOF packet
	case prepared:
		return first == okPacket && d.beginDefinitions(m)
	case definitions:
		if d.skip--; d.skip > 0 {
			return true
		}
	}
	d.answered()
	return true
}

func (d *dialog) beginResult(m message) bool {
	switch {
	case m.start[0] == okPacket:
		return d.ended(statusOfOK(m.start))
	case m.start[0] == filePacket:
		d.uploading = true
		return len(d.awaited) == 1 && d.client.between() // else the server takes commands that were sent ahead for the file
	case d.withoutEOF:
		d.awaited[0] = rows
	default:
		d.awaited[0] = columns
	}
	return true
}

// endList takes the EOF packet behind columns or rows. With clientDeprecateEOF it has the form of an OK packet.
func (d *dialog) endList(m message) bool {
	if d.withoutEOF {
		return d.ended(statusOfOK(m.start))
	}
	status, ok := uint16At(m.start, 3)
	if d.awaited[0] == columns && status&statusCursorExists == 0 { // a cursor's rows are asked for by further commands
		d.awaited[0] = rows
		return ok
	}
	return d.ended(status, ok)
}

func (d *dialog) beginDefinitions(m message) bool {
	d.awaited[0], d.skip = definitions, 0
	for _, at := range []int{5, 7} { // the numbers of columns and of parameters
		count, ok := uint16At(m.start, at)
		if !ok {
			return false
		}
		if d.skip += int(count); count > 0 && !d.withoutEOF {
			d.skip++
		}
	}
	if d.skip == 0 {
		d.answered()
	}
	return true
}

// ended takes the status flags at the end of a result, and passes ok on.
func (d *dialog) ended(status uint16, ok bool) bool {
	if d.rest = betweenWork; status&statusInTransaction != 0 {
		d.rest = inTransaction
	}
	if status&statusMoreResults != 0 {
		d.awaited[0] = result
	} else {
		d.answered()
	}
	return ok
}

// failed takes an error packet, which has no status flags. The statement may have begun a transaction: a procedure can, and every
// statement with autocommit=0.
func (d *dialog) failed(m message) {
	if number, _ := uint16At(m.start, 1); d.rest != inTransaction || number == errorDeadlock {
		d.rest = unknown
	}
	d.answered()
}

func (d *dialog) answered() { d.awaited = d.awaited[:copy(d.awaited, d.awaited[1:])] }
