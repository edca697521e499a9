package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// memberFacts is what the leader knows about one EtcdMember.
type memberFacts struct {
	member *memberObject
	// Set if etcd did not list its members. Then isInEtcd says nothing.
	peersError error
	// The id in the form of etcd's gateway.
	id       string
	idError  error
	isInEtcd bool
	isLeader bool
	// No other controller could lead.
	isLeaderAlone bool
	// Nil unless the member is to leave, and can be asked to stop.
	life *signOfLife
}

// signOfLife is what the lease of a controller says about it.
type signOfLife struct {
	readError error
	holder    string
	isValid   bool
	isRecent  bool
}

type memberAction int

const (
	leaveAlone memberAction = iota
	reportWaiting
	reportFailure
	reportLeft
	handOver
	askToStop
	removeMember
)

// memberStep is an action, and the message that the EtcdMember has after it.
type memberStep struct {
	action  memberAction
	message string
}

func (m *memberReconciler) observe(
	ctx context.Context, peers []etcdMember, peersError error, member *memberObject,
) memberFacts {
	id, err := decimal(member.Status.MemberID)
	facts := memberFacts{
		member: member, id: id, idError: err, peersError: peersError,
		isInEtcd:      slices.ContainsFunc(peers, func(p etcdMember) bool { return p.ID == id }),
		isLeader:      member.Status.PeerAddress == m.config.Spec.Storage.Etcd.PeerAddress,
		isLeaderAlone: m.controllers() <= 1,
	}
	if facts.isInEtcd && member.Spec.Leave && member.Metadata.Labels[shutdownOnLeave] != "" {
		facts.life = m.observeLife(ctx, member.Metadata)
	}
	return facts
}

func (m *memberReconciler) observeLife(ctx context.Context, meta memberMeta) *signOfLife {
	var found lease
	name := cmp.Or(meta.Labels[leaseLabel], "k0s-ctrl-"+meta.Name)
	if err := m.client.get(ctx, leasesPath+"/"+name, &found); err != nil {
		return &signOfLife{readError: err}
	}
	renewed := found.Spec.RenewTime
	return &signOfLife{
		holder: found.Spec.HolderIdentity, isValid: found.valid(),
		isRecent: renewed != nil && time.Since(renewed.Time) < m.deadMember,
	}
}

// nextStep is pure. The first case that applies decides.
func nextStep(facts memberFacts) memberStep {
	member, life := facts.member, facts.life
	invocation := member.Metadata.Labels[shutdownOnLeave]
	removal := memberStep{removeMember, "Member removed from cluster"}
	switch {
	case facts.peersError != nil:
		return memberStep{reportFailure,
			"Failed to list etcd cluster members: " + facts.peersError.Error()}
	case facts.idError != nil:
		return memberStep{reportFailure, "Failed to parse memberID: " + facts.idError.Error()}
	case !facts.isInEtcd && member.Status.joined() != "False":
		return memberStep{reportLeft, "No such member ID"}
	case !facts.isInEtcd || !member.Spec.Leave:
		return memberStep{action: leaveAlone}

	case facts.isLeader && facts.isLeaderAlone:
		return memberStep{reportWaiting, "The only active controller cannot leave the etcd " +
			"cluster; either bring another controller online or clear spec.leave"}
	case facts.isLeader:
		return memberStep{handOver, "Waiting for another controller to take over"}

	case life == nil:
		return removal
	case isNotFound(life.readError):
		return memberStep{reportWaiting, "No k0s controller lease found"}
	case life.readError != nil:
		return memberStep{reportWaiting,
			"Failed to get k0s controller lease: " + life.readError.Error()}
	case life.isValid && life.holder != invocation:
		return memberStep{reportWaiting, "Unexpected lease holder"}
	case life.isValid && member.Metadata.Labels[shutdownLabel] != invocation:
		return memberStep{action: askToStop}
	case life.isValid:
		return memberStep{reportWaiting, "Member is still active; waiting for it to shutdown"}
	case life.isRecent:
		return memberStep{reportWaiting, "Member is offline; waiting for it to leave"}
	}
	return removal
}

func (m *memberReconciler) take(ctx context.Context, step memberStep, facts memberFacts) error {
	member := facts.member
	show := func(status, message string) error {
		// Each write starts another round.
		if member.Status.ReconcileStatus == status && member.Status.Message == message {
			return nil
		}
		return m.report(ctx, member, status, message)
	}
	switch step.action {
	case reportWaiting:
		return show("", step.message)
	case reportFailure:
		return show(reconcileFailed, step.message)
	case handOver:
		// After the write, because the end of the leadership cancels ctx.
		defer m.leader.yield()
		return show("", step.message)
	case askToStop:
		logInfo("etcd-members", "%s: requesting shutdown", member.Metadata.Name)
		labels := object{shutdownLabel: member.Metadata.Labels[shutdownOnLeave]}
		return m.patchMember(ctx, member, object{"metadata": object{"labels": labels}})
	case removeMember:
		if err := removePeer(ctx, m.etcd, facts.id); err != nil {
			message := "Failed to delete member from cluster: " + err.Error()
			return errors.Join(err, show(reconcileFailed, message))
		}
		fallthrough
	case reportLeft:
		// Always written: a member that joined again still has the message of its last leave.
		member.Status.setJoined("False", step.message)
		return m.report(ctx, member, reconcileSuccess, step.message)
	}
	return nil
}

// removePeer removes the member of another controller, and outwaits the passing states of etcd.
func removePeer(ctx context.Context, etcd *etcdClient, id string) error {
	for left := removalAttempts - 1; ; left-- {
		err := etcd.remove(ctx, id)
		isPassing := etcdSays(err, "unhealthy cluster") || etcdSays(err, "leader changed")
		if !isPassing || left == 0 || !pause(ctx, 5*time.Second) {
			return err
		}
	}
}

// leaveEtcd removes the member of this controller, whose own context has ended by then.
func leaveEtcd(etcd *etcdClient) error {
	const attempts, interval, timeout = 10, 3 * time.Second, 10 * time.Second
	err := retry(context.Background(), attempts, interval, interval, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		id, err := etcd.ownID(ctx)
		if err == nil {
			err = etcd.remove(ctx, id)
		}
		// A removed etcd stops, sometimes before it has answered.
		if err == nil || etcdSays(err, "server stopped") {
			return nil
		}
		logError("etcd", "failed to remove member: %v", err)
		return err
	})
	if err != nil {
		return fmt.Errorf("failed to leave the cluster: %w", err)
	}
	logInfo("etcd", "Left the cluster")
	return nil
}

func etcdSays(err error, text string) bool {
	return err != nil && strings.Contains(err.Error(), text)
}
