package ledger

var Digests = digests
