using System.IO.Pipelines;
using System.Net;
using ActorQuorum.Server.Calls;
using Grpc.Core;
using Microsoft.Extensions.Primitives;

namespace ActorQuorum.TestKit.Cluster.Calls;

/// <summary>
/// The server side of a simulated gRPC call, which the production services receive in place of Kestrel's HTTP context.
/// </summary>
internal sealed class SimulatedServerCall(Metadata headers, Action<byte[]> sendResponse, CancellationToken aborted) : ClientCall
{
    private readonly List<IDisposable> _resources = [];

    public CallInbox Requests { get; } = new();

    /// <summary>
    /// The <c>grpc-timeout</c> header, or null. The server counts it from the call's arrival, and so ends the call even if the client's
    /// cancellation is lost in a partition.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    public bool HasEnded { get; private set; }

    public override CancellationToken Aborted { get; set; } = aborted;

    public override PipeWriter Body { get; } = new FrameSplitter(sendResponse);

    public override IPEndPoint? Client => null;

    public override IPEndPoint? Server => null;

    public override bool IsLocal => true;

    public override bool IsTls => false;

    public override CertificateUser? Certificate => null;

    public override StringValues GetHeader(string name) =>
        headers.Get(name) is not { } header ? default(StringValues)
        : header.IsBinary ? Convert.ToBase64String(header.ValueBytes)
        : header.Value;

    /// <summary>Simulates HTTP/2 GOAWAY, which makes the client use a new connection for later calls.</summary>
    public required Action GoAway { get; init; }

    public override void CloseConnection(TimeSpan after) => GoAway();

    public override void RegisterForDispose(IDisposable resource) => _resources.Add(resource);

    public override IDisposable? ExemptBuffers(long sizeBytes) => null;

    public override void Abort() => throw new InvalidOperationException("a simulated client reads everything, so it cannot stall");

    /// <summary>Prepares the call for its handler, and starts the timer of its deadline.</summary>
    public void Begin(string method, TimeProvider time)
    {
        if (Timeout is not { } timeout)
        {
            Begin(method, DateTime.MaxValue, Aborted);
            return;
        }

        var expired = new CancellationTokenSource(timeout, time);
        _resources.AddRange(Aborted.Register(expired.Cancel), expired);
        Begin(method, time.GetUtcNow().UtcDateTime + timeout, expired.Token);
    }

    public void End()
    {
        HasEnded = true;
        _resources.ForEach(resource => resource.Dispose());
    }
}
