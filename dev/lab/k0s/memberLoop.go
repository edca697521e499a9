package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// settleTime lets changes that come together, the leader's own among them, share one round.
const settleTime = 200 * time.Millisecond

// memberNews is what a controller hears about EtcdMembers. One watch feeds it, whoever leads.
type memberNews struct {
	// Nil while this controller has no object.
	own    atomic.Pointer[memberObject]
	unread chan struct{}
}

func (n *memberNews) markUnread() {
	select {
	case n.unread <- struct{}{}:
	default:
	}
}

func (n *memberNews) collect(ctx context.Context, client *kubeClient, ownName string) {
	note := func(event string, item json.RawMessage) bool {
		var member memberObject
		isOwn := json.Unmarshal(item, &member) == nil && member.Metadata.Name == ownName
		switch {
		case event == "DELETED" && isOwn:
			n.own.Store(nil)
		case isOwn:
			n.own.Store(&member)
			n.markUnread()
		case event != "DELETED" && event != eventSynced:
			n.markUnread()
		}
		return false
	}
	for again := true; again; again = pause(ctx, time.Second) {
		_ = client.watchEvents(ctx, membersPath, nil, note)
	}
}

// isToldToStop ignores a request to an earlier start of k0s.
func isToldToStop(own *memberObject, invocation string) bool {
	return own != nil && own.Metadata.Labels[shutdownLabel] == invocation
}

// serve acts on each piece of news and each change of the leader. Only the leader also has a timer,
// because leases and learners change without news.
func (m *memberReconciler) serve(ctx context.Context) {
	news := &memberNews{unread: make(chan struct{}, 1)}
	go news.collect(ctx, m.client, m.config.memberName())
	for ctx.Err() == nil {
		var due <-chan time.Time
		isLeader, roleEnded := m.leader.status()
		switch own := news.own.Load(); {
		case isLeader:
			if err := unlessInterrupted(ctx, roleEnded, m.round); err != nil {
				logError("etcd-members", "%v", err)
			}
			due = time.After(m.resync)
		case isToldToStop(own, m.vars.InvocationID):
			logInfo("etcd-members", "Etcd member marked for shutdown; stopping components and "+
				"waiting for external termination")
			m.shutdown(own.Spec.Leave)
		}
		select {
		case <-ctx.Done():
		case <-due:
		case <-roleEnded:
			// A new leader takes a second look soon, in case its first round fails.
			news.markUnread()
		case <-news.unread:
			if isLeader {
				pause(ctx, settleTime)
			}
		}
	}
}

// unlessInterrupted cancels the work when `interrupt` closes. Cancelled work has no error.
func unlessInterrupted(
	ctx context.Context, interrupt <-chan struct{}, work func(context.Context) error,
) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-interrupt:
			cancel()
		case <-ctx.Done():
		}
	}()
	if err := work(ctx); ctx.Err() == nil {
		return err
	}
	return nil
}

// round takes at most one step for each member, and gives at most one learner its vote.
func (m *memberReconciler) round(ctx context.Context) error {
	var objects struct{ Items []*memberObject }
	if err := m.client.get(ctx, membersPath, &objects); err != nil {
		return fmt.Errorf("failed to list etcd members: %w", err)
	}
	peers, peersError := m.etcd.members(ctx)
	for _, member := range objects.Items {
		facts := m.observe(ctx, peers, peersError, member)
		if err := m.take(ctx, nextStep(facts), facts); err != nil {
			logInfo("etcd-members", "%s: %v", member.Metadata.Name, err)
		}
	}
	if next := slices.IndexFunc(peers, awaitsVote); next >= 0 {
		return giveVote(ctx, m.etcd, peers[next])
	}
	return peersError
}

// awaitsVote is false for a learner that has not started, which has no name yet.
func awaitsVote(peer etcdMember) bool { return peer.IsLearner && peer.Name != "" }

// giveVote fails until the learner has caught up. Raft can drop a promotion without an answer if
// another change of the members is not applied yet, for example when two controllers join at once.
// Like k0s, the stand-in then waits until it is no longer the leader.
func giveVote(ctx context.Context, etcd *etcdClient, learner etcdMember) error {
	if err := etcd.promote(ctx, learner.ID); err != nil {
		return fmt.Errorf("learner %s: %w", learner.Name, err)
	}
	logInfo("etcd-members", "promoted learner %s to voting member", learner.Name)
	return nil
}
