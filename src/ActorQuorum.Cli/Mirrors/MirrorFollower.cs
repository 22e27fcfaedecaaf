using System.Diagnostics;
using System.Threading.Channels;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Cli.Mirrors;

/// <summary>The main loop of <c>aq mirror</c>, which keeps the target cluster equal to the source.</summary>
/// <remarks>
/// <list type="number">
/// <item>Check that the source still has the history that was copied.</item>
/// <item>Compare all keys, and copy the differences.</item>
/// <item>Watch the source, and apply its changes in batches.</item>
/// <item>Start over when the watch breaks or the clusters may have diverged. A watch is never resumed, because the source could have
/// been restored during the disconnection.</item>
/// </list>
/// The loop ends with an error when <see cref="SourceHistoryCheck"/> or <see cref="TargetWriter"/> finds that it could destroy data.
/// </remarks>
internal sealed class MirrorFollower(
    MirrorSide source, MirrorSide target, TargetWriter writer, MirrorState state, KeyCopier copier, SourceHistoryCheck history)
{
    private const int MaxQueuedResponses = 1024;
    private const int BytesPerQueueSlot = 16 << 10;

    private static readonly TimeSpan s_reportPeriod = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long the target may be behind without receiving a change. A compaction can remove a deletion before the watch has sent it, and
    /// the watch then never catches up.
    /// </summary>
    private static readonly TimeSpan s_maxSilence = TimeSpan.FromSeconds(10);

    private readonly Stopwatch _sinceProgress = new();
    private string _lastLine = "";

    /// <summary>Runs until it is cancelled.</summary>
    public async Task FollowAsync(CancellationToken stop)
    {
        while (true)
        {
            // The comparison reads the latest data, which can be newer than this revision. That is harmless, because the watch starts at
            // this revision, replays those changes and arrives at the same values.
            var revision = await history.CheckAsync();
            state.Save(revision, isComplete: false);
            copier.Leases.Clear();
            await copier.SynchronizeAsync(revision: 0);
            state.Save(revision);
            await history.CheckAsync();
            Console.WriteLine($"{await WatchAsync(stop)} Comparing all keys.");
            await Task.Delay(s_reportPeriod, stop);
        }
    }

    /// <summary>Applies watched changes until all keys must be compared again, and returns the reason.</summary>
    private async Task<string> WatchAsync(CancellationToken stop)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var responses = Channel.CreateBounded<WatchResponse>(MaxQueuedResponses);
        var receiving = ReceiveAsync(responses.Writer, state.Revision + 1, ended.Token);
        _sinceProgress.Restart();
        _lastLine = "";
        try
        {
            for (Task report = Task.CompletedTask, arrival = Task.CompletedTask; !receiving.IsCompleted;)
            {
                if (arrival.IsCompleted)
                {
                    await ApplyWaitingAsync(responses.Reader);
                    arrival = responses.Reader.WaitToReadAsync(ended.Token).AsTask();
                }

                if (report.IsCompleted)
                {
                    if (await ReportAsync() is { } divergence) return divergence;
                    report = Task.Delay(s_reportPeriod, ended.Token);
                }

                await Task.WhenAny(receiving, arrival, report);
                stop.ThrowIfCancellationRequested();
            }

            return await receiving;
        }
        finally
        {
            await ended.CancelAsync();
            await ((Task)receiving).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<string> ReceiveAsync(ChannelWriter<WatchResponse> responses, long from, CancellationToken stop)
    {
        try
        {
            await foreach (var response in source.WatchAsync(from, stop))
            {
                await responses.WriteAsync(response, stop);

                // Bound the queue by size: a large response is followed by empty ones that occupy additional slots.
                for (var i = Math.Min(MaxQueuedResponses, response.CalculateSize() / BytesPerQueueSlot); i > 0; i--)
                    await responses.WriteAsync(new(), stop);
            }
        }
        catch (CompactedException)
        {
            return $"The source has compacted the changes after revision {state.Revision}.";
        }
        catch (QuorumException e) when (e.InnerException is CallFailedException { Failure: CallFailure.Rejected } rejection)
        {
            throw source.ToCommandFailure(rejection);
        }
        catch (QuorumException)
        {
            // The connection failed. The mirror's next call to the source retries, and fails the command if the source stays unreachable.
        }

        return "The connection to the source was lost.";
    }

    /// <summary>
    /// Applies the queued changes as one batch with only the last change of each key, so that the mirror can keep up with many writers.
    /// </summary>
    private async Task ApplyWaitingAsync(ChannelReader<WatchResponse> responses)
    {
        Dictionary<ByteString, KeyValue> changes = [];
        var revision = state.Revision;
        for (var left = responses.Count; left > 0 && responses.TryRead(out var response); left--)
        {
            foreach (var change in response.Events) changes[change.Kv.Key] = change.Kv;

            // A fragment may end in the middle of a revision, so only the previous revision is known to be complete.
            if (response.Events is [.., var last]) revision = last.Kv.ModRevision - (response.Fragment ? 1 : 0);
        }

        if (changes.Count == 0) return;
        await copier.ApplyAsync(changes.Values);
        state.Save(revision);
        _sinceProgress.Restart();
    }

    /// <summary>
    /// Prints how far the target is behind. Returns a reason if the target may have diverged from the source, and otherwise null.
    /// </summary>
    private async Task<string?> ReportAsync()
    {
        await writer.CheckAsync();
        var behind = (await source.ReadHeaderAsync()).Revision - state.Revision;
        if (behind < 0) return "The revision of the source has decreased.";
        if (behind > 0 && _sinceProgress.Elapsed > s_maxSilence) return $"The source sends no changes after revision {state.Revision}.";
        if (behind == 0) _sinceProgress.Restart();
        var line = $"At revision {state.Revision} of the source, {behind} behind.";
        if (line == _lastLine) return null;
        if (behind == 0)
        {
            var sourceCount = await source.CountAsync();
            var targetCount = await target.CountAsync();
            if (sourceCount.Header.Revision != state.Revision) return null;
            if (sourceCount.Count != targetCount.Count)
                return $"The source has {sourceCount.Count} keys, and the target has {targetCount.Count}.";
            state.KeyCount = new(state.Revision, sourceCount.Count);
            state.Save(state.Revision);
        }

        _lastLine = line;
        Console.WriteLine(line);
        return null;
    }
}
