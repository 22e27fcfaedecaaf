using Akka.Actor;

namespace ActorQuorum.Tests.Node;

public sealed class AttachedSystemTests
{
    [Fact]
    public async Task An_attached_actor_system_receives_role_changes_and_stops_the_node_when_it_terminates()
    {
        await using var cluster = await InMemoryCluster.StartAsync(1);
        var node = await cluster.LeaderAsync();
        var notification = new TaskCompletionSource<RoleChanged>(TaskCreationOptions.RunContinuationsAsynchronously);
        var system = ActorSystem.Create("shop");
        system.EventStream.Subscribe(system.ActorOf(Props.Create(() => new Listener(notification))), typeof(RoleChanged));

        system.AttachQuorum(node);

        var changed = await notification.Task.InTime();
        (changed.Node, changed.Role.IsLeader, changed.Role.Term).ShouldBe((node.Status.Self.Name, true, node.Status.Term));
        await system.Terminate().InTime();
        await node.Completion.InTime();
    }

    private sealed class Listener : ReceiveActor
    {
        public Listener(TaskCompletionSource<RoleChanged> notification) =>
            Receive<RoleChanged>(changed => notification.TrySetResult(changed));
    }
}
