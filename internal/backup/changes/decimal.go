package changes

import "strconv"

// digitBytes[n] is the number of bytes that n decimal digits take in a packed DECIMAL.
var digitBytes = [10]int{0, 1, 1, 2, 2, 3, 3, 4, 4, 4}

// decimalSize returns the bytes of a packed DECIMAL, or -1 if scale exceeds precision.
func decimalSize(precision, scale int) int {
	whole := precision - scale
	if whole < 0 {
		return -1
	}
	return whole/9*4 + digitBytes[whole%9] + scale/9*4 + digitBytes[scale%9]
}

// appendDecimal appends the text of a packed DECIMAL, zero-padded to at least zeros digits before the point. The packed form (MySQL source,
// "decimal2bin") has groups of nine digits, of which the first and last may be shorter. The first bit is the sign, and all bits of a
// negative number are inverted.
func appendDecimal(dst, packed []byte, precision, scale, zeros int) []byte {
	negative := packed[0]&0x80 == 0
	raw := make([]byte, len(packed))
	copy(raw, packed)
	raw[0] ^= 0x80
	if negative {
		for i := range raw {
			raw[i] ^= 0xff
		}
	}
	digits := make([]byte, 0, precision)
	take := func(count int) {
		size := digitBytes[count]
		text := strconv.FormatUint(bigEndian(raw[:size]), 10)
		raw = raw[size:]
		for range count - len(text) {
			digits = append(digits, '0')
		}
		digits = append(digits, text...)
	}
	whole := precision - scale
	if whole%9 > 0 {
		take(whole % 9)
	}
	for range whole/9 + scale/9 {
		take(9)
	}
	if scale%9 > 0 {
		take(scale % 9)
	}
	if negative {
		dst = append(dst, '-')
	}
	first := 0
	for first < whole && digits[first] == '0' && whole-first > max(zeros, 1) {
		first++
	}
	if whole == 0 {
		dst = append(dst, '0')
	}
	dst = append(dst, digits[first:whole]...)
	if scale > 0 {
		dst = append(append(dst, '.'), digits[whole:]...)
	}
	return dst
}

// packDecimal is the inverse of appendDecimal. whole and fraction have as many digits as the column.
func packDecimal(whole, fraction string, negative bool) (packed []byte) {
	for digits, size := whole+fraction, len(whole)%9; digits != ""; size = min(9, len(digits)) {
		group, _ := strconv.ParseUint("0"+digits[:size], 10, 32) // they are digits
		packed, digits = append(packed, bigEndianOf(group, digitBytes[size])...), digits[size:]
	}
	packed[0] ^= 0x80
	for i := 0; negative && i < len(packed); i++ {
		packed[i] ^= 0xff
	}
	return packed
}
