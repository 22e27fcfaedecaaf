using ActorQuorum.Core;
using ActorQuorum.KeyValues;
using Akka.Actor;

namespace ActorQuorum.Actors.Snapshots;

/// <content>Hashes the state incrementally and at a limited rate, so that members can compare their states.</content>
internal sealed partial class SnapshotActor
{
    private readonly ByteRateLimiter _hashRate;
    private HashJob? _hashJob;

    private void BeginHashing(HashState work)
    {
        if (_hashJob is { IsBusy: false } former) former.Scan.Dispose();
        _hashJob = new(work, new(work.View, work.Request.Revision));
    }

    private void ContinueHashing()
    {
        if (_hashJob is not { IsBusy: false } job || !_hashRate.HasCapacity(_context.Now)) return;
        job.IsBusy = true;
        var before = job.Scan.HashedBytes;
        _disk.Run(() => job.HasMore = job.Scan.Advance(PieceBytes), () => OnPieceHashed(job, job.Scan.HashedBytes - before));
    }

    private void OnPieceHashed(HashJob job, long sizeBytes)
    {
        job.IsBusy = false;
        _hashRate.Spend(sizeBytes);
        if (job.HasMore && _hashJob == job) return;
        if (_hashJob == job)
        {
            _hashJob = null;
            _context.Node.Tell(new StateHashed(job.Work.Requester, job.Work.Request.Number, job.Scan.Finish()));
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
