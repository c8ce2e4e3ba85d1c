// Package services has the commands that systemd runs, such as "serve", "follow" and "guard", and the demo.
//
// It reads flags and files, and starts the service. It must not hold the logic of a service.
package services
