package farm

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"strconv"

	"github.com/go-mysql-org/go-mysql/mysql"
)

// wire is the server's side of MySQL's protocol, as far as watchers use it. The server of go-mysql takes 80 KB for each
// session: with 30,000 of them the farm needs 5 GB and more processor time than the watchers that it is there to measure.
type wire struct {
	conn     net.Conn
	in       *bufio.Reader
	out      []byte // an answer is sent in one piece, as MySQL does
	sequence byte
	more     bool // answers follow the one that is written
}

// result is the answer to a query. Nil is that to a statement that changes something.
type result struct {
	columns int
	row     []any // nil, string, int or float64; there is one row at most
}

func newWire(conn net.Conn) *wire { return &wire{conn: conn, in: bufio.NewReaderSize(conn, 512)} }

// next sends what was written, and returns the next packet. That is valid until the next call.
func (w *wire) next() ([]byte, error) {
	if len(w.out) > 0 {
		if _, err := w.conn.Write(w.out); err != nil {
			return nil, err
		}
		w.out = w.out[:0]
	}
	head, err := w.take(4)
	if err != nil {
		return nil, err
	}
	w.sequence = head[3] + 1
	return w.take(int(binary.LittleEndian.Uint32(head) & 0xffffff))
}

func (w *wire) take(n int) ([]byte, error) {
	if n > w.in.Size() {
		long := make([]byte, n)
		_, err := io.ReadFull(w.in, long)
		return long, err
	}
	short, err := w.in.Peek(n)
	_, _ = w.in.Discard(len(short)) // they are in the buffer
	return short, err
}

func (w *wire) packet(body ...byte) {
	w.out = append(binary.LittleEndian.AppendUint32(w.out, uint32(w.sequence)<<24|uint32(len(body))), body...)
	w.sequence++
}

const (
	beforeName   = 32 // bytes of a login
	salt         = "twenty bytes of salt"
	capabilities = mysql.CLIENT_LONG_PASSWORD | mysql.CLIENT_PROTOCOL_41 | mysql.CLIENT_TRANSACTIONS | mysql.CLIENT_SECURE_CONNECTION |
		mysql.CLIENT_PLUGIN_AUTH | mysql.CLIENT_CONNECT_ATTRS | mysql.CLIENT_MULTI_STATEMENTS | mysql.CLIENT_MULTI_RESULTS | mysql.CLIENT_SSL
)

var proof = mysql.CalcNativePassword([]byte(salt), []byte(Password))

// login greets the client, and returns its account.
func (w *wire) login(session uint32) (user string, err error) {
	le := binary.LittleEndian
	hello := append(le.AppendUint32([]byte("\x0a"+version+"\x00"), session), salt[:8]+"\x00"...)
	hello = append(le.AppendUint16(hello, uint16(capabilities&0xffff)), mysql.DEFAULT_COLLATION_ID, autocommit, 0)
	hello = append(le.AppendUint16(hello, uint16(capabilities>>16)), byte(len(salt)+1), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0)
	w.packet(append(hello, salt[8:]+"\x00"+mysql.AUTH_NATIVE_PASSWORD+"\x00"...)...)
	said, err := w.next()
	if len(said) == beforeName { // the request for TLS
		said, err = w.encrypt()
	}
	if err != nil {
		return "", err
	}
	name, rest, _ := bytes.Cut(said[min(beforeName, len(said)):], []byte{0, byte(len(proof))})
	if user = string(name); !slices.Contains(Accounts, user) || !bytes.HasPrefix(rest, proof) {
		w.refuse(mysql.ER_ACCESS_DENIED_ERROR, "Access denied")
		_, err := w.conn.Write(w.out)
		return "", errors.Join(errors.New("access denied"), err)
	}
	w.answer(nil, nil)
	return user, nil
}

const autocommit = byte(mysql.SERVER_STATUS_AUTOCOMMIT)

func (w *wire) refuse(number uint16, why string) {
	w.packet(append(binary.LittleEndian.AppendUint16([]byte{mysql.ERR_HEADER}, number), "#HY000"+why...)...)
}

// prepared names statement 1, which has no parameters. Its columns come with each answer.
func (w *wire) prepared() { w.packet(mysql.OK_HEADER, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0) }

// answer writes a result, with its row in the form that is given.
func (w *wire) answer(r *result, form func([]any) []byte) {
	status := autocommit
	if w.more {
		status |= byte(mysql.SERVER_MORE_RESULTS_EXISTS)
	}
	if r == nil {
		w.packet(mysql.OK_HEADER, 0, 0, status, 0, 0, 0)
		return
	}
	w.packet(byte(r.columns))
	for i := range r.columns {
		kind := mysql.MYSQL_TYPE_VAR_STRING
		if r.row != nil {
			switch r.row[i].(type) {
			case int:
				kind = mysql.MYSQL_TYPE_LONGLONG
			case float64:
				kind = mysql.MYSQL_TYPE_DOUBLE
			}
		}
		// Catalog, five empty names, and twelve bytes: collation, length, type, flags, decimals.
		w.packet(3, 'd', 'e', 'f', 0, 0, 0, 0, 0, 12, mysql.DEFAULT_COLLATION_ID, 0, 0, 0, 0, 0, kind, 0, 0, 0, 0, 0)
	}
	w.packet(mysql.EOF_HEADER, 0, 0, status, 0)
	if r.row != nil {
		w.packet(form(r.row)...)
	}
	w.packet(mysql.EOF_HEADER, 0, 0, status, 0)
}

// asText is a row of the answer to a query.
func asText(row []any) (out []byte) {
	for _, value := range row {
		switch v := value.(type) {
		case nil:
			out = append(out, 0xfb)
		case string:
			out = appendString(out, v)
		case int:
			out = appendString(out, strconv.Itoa(v))
		default:
			out = appendString(out, fmt.Sprint(v))
		}
	}
	return out
}

// asBinary is a row of the answer to a prepared statement. It begins with a bit for each NULL, after ten that are 0.
func asBinary(row []any) []byte {
	const unused = 10
	out := make([]byte, (unused+len(row)+7)/8, 1536)
	for i, value := range row {
		switch v := value.(type) {
		case nil:
			out[(unused+i)/8] |= 1 << ((unused + i) % 8)
		case int:
			out = binary.LittleEndian.AppendUint64(out, uint64(v))
		case float64:
			out = binary.LittleEndian.AppendUint64(out, math.Float64bits(v))
		default:
			out = appendString(out, v.(string))
		}
	}
	return out
}

func appendString(to []byte, text string) []byte {
	return append(mysql.AppendLengthEncodedInteger(to, uint64(len(text))), text...)
}
