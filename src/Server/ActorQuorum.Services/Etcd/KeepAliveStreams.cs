using System.Threading.Channels;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Scheduling;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Handling;
using Grpc.Core;

namespace ActorQuorum.Server.Etcd;

/// <summary>
/// Serves LeaseKeepAlive streams for <see cref="LeaseService"/>. Renewals are pipelined, because a client renews all its leases on one
/// stream, and responses are sent in request order.
/// </summary>
/// <param name="spare">The memory budget for streams with many pending renewals.</param>
/// <param name="maxRenewals">The limit on concurrent renewals across all streams, so that they cannot crowd out other calls.</param>
/// <param name="clients">Aborts the stream of a client that does not read.</param>
/// <param name="drainGate">Cancels the stream when the node drains.</param>
#pragma warning disable CA1001 // A SemaphoreSlim needs no disposal unless its wait handle is used.
internal sealed class KeepAliveStreams(MemoryBudget spare, int maxRenewals, SlowClientGuard clients, DrainGate drainGate)
#pragma warning restore CA1001
{
    /// <summary>The maximum number of pending renewals per stream. At this limit, no further requests are read.</summary>
    private const int MaxPending = 1024;

    /// <summary>
    /// The number of slots, each of which lets one renewal be pending within the stream's fixed memory. Further pending renewals are
    /// charged to the spare budget.
    /// </summary>
    private const int MinPending = 8;

    private const int KeepAliveBytes = 512;
    private const int MaxUnflushed = 64;

    private static readonly WriteOptions s_bufferHint = new(WriteFlags.BufferHint);

    private readonly SemaphoreSlim _renewals = new(maxRenewals);

    public delegate Task<LeaseKeepAliveResponse> Renew(long id, CancellationToken cancellationToken);

    public async Task ServeAsync(
        IAsyncStreamReader<LeaseKeepAliveRequest> requests, IServerStreamWriter<LeaseKeepAliveResponse> responses,
        ServerCallContext context, Renew renew)
    {
        using var cancellation = drainGate.Link(ClientCall.Of(context));
        using var slots = new SemaphoreSlim(MinPending);

        // A child budget with the same limit, so that everything this stream has reserved can be returned at once.
        var memory = spare.CreateShare(divisor: 1);
        var pending = Channel.CreateBounded<Pending>(
            new BoundedChannelOptions(MaxPending) { SingleReader = true, SingleWriter = true, AllowSynchronousContinuations = true });
        var reading = ReadAsync(cancellation.Token);
        responses.WriteOptions = s_bufferHint;
        try
        {
            var unflushed = 0;

            // The reading task completes the channel, also after a cancellation.
            while (await pending.Reader.WaitToReadAsync(CancellationToken.None) && pending.Reader.TryRead(out var first))
            {
                var (response, hasSlot) = first;
                await responses.WriteAsync(await response);
                if (hasSlot) slots.Release();
                else memory.Return(KeepAliveBytes);

                // Put off the flush while the next response is already complete. The empty write below flushes.
                if (++unflushed < MaxUnflushed && pending.Reader.TryPeek(out var next) && next.Response.IsCompleted) continue;
                unflushed = 0;
                if (!await clients.WriteAsync(ClientCall.Of(context), rest: default)) return;
            }
        }
        finally
        {
            await cancellation.SignalAsync();
            await reading;
            memory.ReturnAll();
        }

        async Task ReadAsync(CancellationToken cancellationToken)
        {
            try
            {
                while (await requests.MoveNext(cancellationToken))
                {
                    // Prefer a free slot. If none is free, reserve spare memory instead. If that fails too, wait for a slot.
                    var needsSlot = slots.CurrentCount > 0 || !memory.TryReserveOptional(KeepAliveBytes);
                    if (needsSlot) await slots.WaitAsync(cancellationToken);
                    await _renewals.WaitAsync(cancellationToken);
                    var response = RenewAsync(renew, requests.Current.ID, cancellationToken);
                    await pending.Writer.WriteAsync(new(response, needsSlot), cancellationToken);
                }

                pending.Writer.Complete();
            }
            catch (Exception cause)
            {
                // The reader of the channel gets the exception.
                pending.Writer.Complete(cause);
            }
        }
    }

    /// <summary>Starts a renewal outside a stream. Returns null if the limit on concurrent renewals is reached.</summary>
    public Task<LeaseKeepAliveResponse>? TryRenew(Renew renew, long id, CancellationToken cancellationToken) =>
        _renewals.Wait(0, cancellationToken) ? RenewAsync(renew, id, cancellationToken) : null;

    private async Task<LeaseKeepAliveResponse> RenewAsync(Renew renew, long id, CancellationToken cancellationToken)
    {
        try
        {
            return await renew(id, cancellationToken);
        }
        finally
        {
            _renewals.Release();
        }
    }

    private readonly record struct Pending(Task<LeaseKeepAliveResponse> Response, bool HasSlot);
}
