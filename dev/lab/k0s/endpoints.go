package main

import (
	"net"
	"strconv"
)

// Services and their pods, as the API has them.

type servicePort struct {
	Name, Protocol string
	Port, NodePort int
}

type service struct {
	Metadata struct{ Name, Namespace string }
	Spec     struct {
		ClusterIP string
		Ports     []servicePort
	}
}

type endpointSlice struct {
	Metadata struct {
		Namespace string
		Labels    map[string]string
	}
	AddressType string
	Ports       []servicePort
	Endpoints   []struct {
		Addresses  []string
		Conditions struct{ Ready *bool }
	}
}

func (s *endpointSlice) readyAddresses() []string {
	var all []string
	for _, endpoint := range s.Endpoints {
		if ready := endpoint.Conditions.Ready; ready == nil || *ready {
			all = append(all, endpoint.Addresses...)
		}
	}
	return all
}

// targets returns ADDRESS:PORT of each ready pod, for the Service's port with that name.
func (s *endpointSlice) targets(portName string) []string {
	var all []string
	for _, port := range s.Ports {
		if port.Name != portName {
			continue
		}
		for _, address := range s.readyAddresses() {
			all = append(all, net.JoinHostPort(address, strconv.Itoa(port.Port)))
		}
	}
	return all
}
