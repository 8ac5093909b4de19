// Copyright: (c) 2026, the custodes.security_dr authors
// GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
// SPDX-License-Identifier: GPL-3.0-or-later

// A workload that gets its SVID from the Workload API, serves mutual TLS, and connects to a peer ten times a second.
//
// Arguments: the socket of the agent, the address to listen on, and the address of the peer.
// It prints "ok" or "failed" for each connection, starting with the first one that succeeds.
package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffetls/tlsconfig"
	"github.com/spiffe/go-spiffe/v2/workloadapi"
)

const timeout = 30 * time.Second

func main() {
	agent := workloadapi.WithClientOptions(workloadapi.WithAddr("unix://" + os.Args[1]))
	source, err := workloadapi.NewX509Source(context.Background(), agent)
	if err != nil {
		log.Fatal(err)
	}
	listener, err := tls.Listen("tcp", os.Args[2], tlsconfig.MTLSServerConfig(source, source, tlsconfig.AuthorizeAny()))
	if err != nil {
		log.Fatal(err)
	}
	go serve(listener)
	client := tlsconfig.MTLSClientConfig(source, source, tlsconfig.AuthorizeAny())
	started := false
	for range time.Tick(100 * time.Millisecond) {
		if err := call(os.Args[3], client); err == nil {
			started = true
			fmt.Println("ok")
		} else if started {
			fmt.Println("failed", err)
		}
	}
}

func serve(listener net.Listener) {
	for {
		connection, err := listener.Accept()
		if err != nil {
			log.Fatal(err)
		}
		go func() {
			defer connection.Close()
			connection.SetDeadline(time.Now().Add(timeout))
			connection.Write([]byte{1})
		}()
	}
}

// In TLS 1.3, only data from the server proves that the server accepted the certificate of the client.
func call(address string, config *tls.Config) error {
	connection, err := tls.DialWithDialer(&net.Dialer{Timeout: timeout}, "tcp", address, config)
	if err != nil {
		return err
	}
	defer connection.Close()
	connection.SetDeadline(time.Now().Add(timeout))
	_, err = io.ReadFull(connection, make([]byte, 1))
	return err
}
