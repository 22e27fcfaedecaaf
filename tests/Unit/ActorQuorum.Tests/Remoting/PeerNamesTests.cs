using System.Net;
using System.Net.Sockets;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.Tests.Remoting;

public sealed class PeerNamesTests
{
    private static readonly HostAndPort s_peer = new("n2", 7102);
    private static readonly IPAddress[] s_old = [IPAddress.Parse("10.0.0.2")];
    private static readonly IPAddress[] s_new = [IPAddress.Parse("10.0.0.3")];

    [Fact]
    public async Task A_slow_lookup_serves_the_next_attempt_and_no_later_one()
    {
        var slow = new TaskCompletionSource<IPAddress[]>();
        var lookups = new Queue<Task<IPAddress[]>>([slow.Task, Task.FromResult(s_new)]);
        var names = new PeerHostResolver(_ => lookups.Dequeue());

        await Should.ThrowAsync<SocketException>(() => names.ResolveAsync(s_peer, new CancellationToken(canceled: true)));
        slow.SetResult(s_old);

        (await names.ResolveAsync(s_peer, CancellationToken.None)).ShouldBe(s_old);
        (await names.ResolveAsync(s_peer, CancellationToken.None)).ShouldBe(s_new);
    }

    [Fact]
    public async Task A_name_has_moved_only_after_two_misses_in_a_row()
    {
        var answers = new Queue<IPAddress[]?>([s_new, s_old, null, null, s_new, s_new]);
        var names = new PeerHostResolver(_ => answers.Dequeue() is { } answer ? Task.FromResult(answer) : throw new SocketException());

        (await names.WaitForMoveAsync(s_peer, s_old[0], TimeSpan.Zero, new TaskCompletionSource().Task)).ShouldBe(s_new);

        answers.ShouldBeEmpty();
    }
}
