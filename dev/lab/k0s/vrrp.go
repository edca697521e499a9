package main

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os/exec"
	"syscall"
	"time"
)

// vrrpInstance is a virtual router of control plane load balancing (pkg/apis/k0s/v1beta1/cplb.go).
// As with keepalived, one of the controllers that run has its addresses, whatever the state of the
// API. Unlike keepalived, it advertises by UDP, on the card that has the address of the API. The
// holder serves all requests itself, while k0s spreads them over the controllers.
type vrrpInstance struct {
	VirtualIPs      []string `json:"virtualIPs"`
	VirtualRouterID int      `json:"virtualRouterID"`
	AuthPass        string   `json:"authPass"`
}

const (
	advertInterval = time.Second
	masterDown     = 3*advertInterval + advertInterval/2
	// The first byte of an advertisement.
	holding, resigning = "h", "r"
)

func (c *controller) startVirtualIPs() error {
	balancing := c.config.Spec.Network.ControlPlaneLoadBalancing
	if !balancing.Enabled {
		return nil
	}
	own := net.ParseIP(c.config.Spec.API.Address).To4()
	card, err := cardOf(own)
	if err != nil {
		return err
	}
	for _, instance := range balancing.Keepalived.VRRPInstances {
		group := &net.UDPAddr{IP: net.IPv4(224, 0, 0, 18), Port: 11200 + instance.VirtualRouterID}
		socket, err := net.ListenMulticastUDP("udp4", card, group)
		if err != nil {
			return err
		}
		router := &virtualRouter{instance, card, own, socket, group}
		c.inBackground(router.run)
	}
	return nil
}

func cardOf(address net.IP) (*net.Interface, error) {
	cards, _ := net.Interfaces()
	for _, card := range cards {
		addresses, _ := card.Addrs()
		for _, one := range addresses {
			if network, ok := one.(*net.IPNet); ok && network.IP.Equal(address) {
				return &card, nil
			}
		}
	}
	return nil, fmt.Errorf("no network card has the address %s", address)
}

type virtualRouter struct {
	vrrpInstance
	card   *net.Interface
	own    net.IP
	socket *net.UDPConn
	group  *net.UDPAddr
}

// run holds the addresses while no other router does. Of two holders, the higher address stays.
func (r *virtualRouter) run(ctx context.Context) {
	defer r.socket.Close()
	// A killed k0s leaves them behind.
	r.change("del")
	holds, next := false, time.Now().Add(masterDown)
	for ctx.Err() == nil {
		switch word, from := r.receive(); {
		case word == resigning && !holds:
			next = time.Now()
		case word == holding && (!holds || bytes.Compare(from, r.own) > 0):
			if holds {
				r.change("del")
			}
			holds, next = false, time.Now().Add(masterDown)
		}
		if time.Now().After(next) {
			// Each time, because networkd removes foreign addresses when a switch restarts it.
			r.announce()
			r.send(holding)
			holds, next = true, time.Now().Add(advertInterval)
		}
	}
	if holds {
		r.change("del")
		r.send(resigning)
	}
}

func (r *virtualRouter) send(word string) {
	if _, err := r.socket.WriteToUDP([]byte(word+r.AuthPass), r.group); err != nil {
		logError("vrrp", "%v", err)
	}
}

// receive waits briefly for an advertisement with the same password.
func (r *virtualRouter) receive() (string, net.IP) {
	packet := make([]byte, 64)
	_ = r.socket.SetReadDeadline(time.Now().Add(advertInterval / 4))
	length, from, err := r.socket.ReadFromUDP(packet)
	if err != nil || length == 0 || string(packet[1:length]) != r.AuthPass {
		return "", nil
	}
	return string(packet[:1]), from.IP.To4()
}

// change fails if the addresses are as wanted already.
func (r *virtualRouter) change(verb string) {
	for _, address := range r.VirtualIPs {
		if exec.Command("/sbin/ip", "address", verb, address, "dev", r.card.Name).Run() == nil {
			logInfo("vrrp", "%s %s", verb, address)
		}
	}
}

// announce adds missing addresses, and updates the neighbours by gratuitous ARP.
func (r *virtualRouter) announce() {
	const arp = 0x0608 // ETH_P_ARP in network order
	socket, err := syscall.Socket(syscall.AF_PACKET, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		logError("vrrp", "%v", err)
		return
	}
	defer syscall.Close(socket)
	everyone := &syscall.SockaddrLinklayer{Protocol: arp, Ifindex: r.card.Index, Halen: 6,
		Addr: [8]byte{255, 255, 255, 255, 255, 255}}
	for _, text := range r.VirtualIPs {
		address, _, _ := net.ParseCIDR(text)
		if _, err := cardOf(address); err != nil {
			r.change("add")
		}
		request := []byte{0, 1, 8, 0, 6, 4, 0, 1}
		parts := [][]byte{request, r.card.HardwareAddr, address.To4(), make([]byte, 6), address.To4()}
		if err := syscall.Sendto(socket, bytes.Join(parts, nil), 0, everyone); err != nil {
			logError("vrrp", "%v", err)
		}
	}
}
