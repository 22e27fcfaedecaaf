using System.IO.Pipelines;
using System.Net;
using ActorQuorum.Server.Calls;
using Grpc.Core;
using Microsoft.Extensions.Primitives;

namespace ActorQuorum.TestKit.Cluster.Calls;

/// <summary>
/// The server side of a simulated gRPC call, which the production services receive in place of Kestrel's HTTP context. It has no deadline
/// of its own, because the client resets the call when the deadline expires.
/// </summary>
internal sealed class SimulatedServerCall(Metadata headers, Action<byte[]> sendResponse, CancellationToken aborted) : ClientCall
{
    private readonly List<IDisposable> _resources = [];

    public CallInbox Requests { get; } = new();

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

    public void End() => _resources.ForEach(resource => resource.Dispose());
}
