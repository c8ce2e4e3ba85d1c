package control

import "context"

// AcknowledgementLooks returns a function that takes the next look of EndAcknowledgements.
func (s *Service) AcknowledgementLooks() func(context.Context) {
	gone := goneSince{}
	return func(ctx context.Context) { gone = s.endAcknowledgements(ctx, gone) }
}
