using ActorQuorum.Actors.Shared;
using ActorQuorum.BackgroundTasks.Alarms;
using ActorQuorum.Configuration;
using ActorQuorum.Core;
using ActorQuorum.StateMachine.Views;
using Akka.Actor;

namespace ActorQuorum.Actors.Maintenance;

/// <summary>
/// Hashes the store at a given revision, like etcd's <c>HashKV</c>, so that members can detect diverged state. It runs in the
/// <see cref="MaintenanceActor"/> in rate-limited steps, and sends the result to the <see cref="NodeActor"/>. A new request replaces the
/// one in progress.
/// </summary>
internal sealed class StateHasher(ActorHost host, SnapshotOptions snapshotOptions, MaintenanceDiskQueue disk)
{
    private readonly ByteRateLimiter _hashRate = new(snapshotOptions.RateBytes);
    private HashJob? _hashJob;

    public bool IsBusy => _hashJob is not null;

    public void Begin(HashState work)
    {
        if (_hashJob is { IsBusy: false } former) former.Scan.Dispose();
        _hashJob = new(work, new(work.View, work.Request.Revision));
    }

    public void Continue()
    {
        if (_hashJob is not { IsBusy: false } job || !_hashRate.HasCapacity(host.Now)) return;
        job.IsBusy = true;
        var before = job.Scan.HashedBytes;
        disk.Run(
            () => job.HasMore = job.Scan.Advance(MaintenanceDiskQueue.PieceBytes), () => OnPieceHashed(job, job.Scan.HashedBytes - before));
    }

    private void OnPieceHashed(HashJob job, long sizeBytes)
    {
        job.IsBusy = false;
        _hashRate.Spend(sizeBytes);
        if (job.HasMore && _hashJob == job) return;
        if (_hashJob == job)
        {
            _hashJob = null;
            host.Node.Tell(new StateHashed(job.Work.Requester, job.Work.Request.Number, job.Scan.Finish()));
        }

        job.Scan.Dispose();
    }

    private sealed class HashJob(HashState work, DigestScan scan)
    {
        public HashState Work => work;

        public DigestScan Scan => scan;

        public bool IsBusy { get; set; }

        public bool HasMore { get; set; }
    }
}
