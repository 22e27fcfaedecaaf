using ActorQuorum.Etcd;
using ActorQuorum.Server.Etcd.Wire;
using Grpc.Core;
using Grpc.Net.Client;

namespace ActorQuorum.EndToEnd.Tests.Etcd;

/// <summary>A watch stream to a real etcd and one to a node. Both get the same requests, and must send the same answers.</summary>
internal sealed class WatchPair : IDisposable
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(30);
    private readonly GrpcChannel[] _channels;
    private readonly AsyncDuplexStreamingCall<WatchRequest, WatchResponse>[] _calls;

    public WatchPair(EtcdPair pair)
    {
        _channels = [.. new[] { pair.Addresses.Etcd, pair.Addresses.Ours }.Select(address => GrpcChannel.ForAddress("http://" + address))];
        _calls = [.. _channels.Select(channel => new Watch.WatchClient(channel).Watch())];
    }

    public async Task SendAsync(WatchRequest request)
    {
        foreach (var call in _calls) await call.RequestStream.WriteAsync(request);
    }

    public Task CreateAsync(WatchCreateRequest request) => SendAsync(new() { CreateRequest = request });

    public Task CancelAsync(long id) => SendAsync(new() { CancelRequest = new() { WatchId = id } });

    /// <summary>Reads the given number of events or control responses from both streams, and asserts that they match.</summary>
    public Task<string[]> CompareAsync(int count) => CompareAsync(received => received.Count >= count);

    /// <summary>Compares the answers up to a revision, which must have exactly one event on this stream.</summary>
    public Task<string[]> CompareUpToAsync(long revision) =>
        CompareAsync(received => received is [.., var last] && last.Revision >= revision);

    public void Dispose()
    {
        foreach (var call in _calls) call.Dispose();
        foreach (var channel in _channels) channel.Dispose();
    }

    private async Task<string[]> CompareAsync(Predicate<List<Line>> isComplete)
    {
        var (etcd, ours) = (await ReadAsync(_calls[0], isComplete), await ReadAsync(_calls[1], isComplete));
        ours.ShouldBe(etcd);
        return etcd;
    }

    /// <summary>
    /// Flattens and sorts the events, because the number of revisions per response depends on timing. Also, within a revision, etcd
    /// orders changes by operation while ActorQuorum orders them by key.
    /// </summary>
    private static async Task<string[]> ReadAsync(
        AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call, Predicate<List<Line>> isComplete)
    {
        using var timeout = new CancellationTokenSource(s_timeout);
        var received = new List<Line>();
        while (!isComplete(received))
        {
            if (!await call.ResponseStream.MoveNext(timeout.Token))
                throw new InvalidOperationException($"the stream ended after: {string.Join('\n', received)}");
            var answer = call.ResponseStream.Current;
            answer.Header.Revision.ShouldBeGreaterThanOrEqualTo(
                answer.Events.Select(change => change.Kv.ModRevision).DefaultIfEmpty().Max());
            foreach (var change in answer.Events)
                received.Add(new(answer.WatchId, change.Kv.ModRevision, $"{answer.WatchId}: {change}"));
            if (answer.Events.Count > 0) continue;
            answer.Header = new() { Revision = answer.Header.Revision };
            received.Add(new(answer.WatchId, answer.Created ? 0 : long.MaxValue, answer.ToString()));
        }

        // The order between watches depends on timing, too.
        var sorted = received.OrderBy(line => line.Watch).ThenBy(line => line.Revision).ThenBy(line => line.Text, StringComparer.Ordinal);
        return [.. sorted.Select(line => line.Text)];
    }

    private sealed record Line(long Watch, long Revision, string Text);
}
