using System.Buffers;
using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Server.Calls;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace ActorQuorum.Server.Listening;

/// <summary>A connection after its TLS handshake. It gives Kestrel the decrypted data and the features that HTTPS requires.</summary>
internal sealed class TlsConnection : ConnectionWrapper, IDuplexPipe, ITlsConnectionFeature, ITlsApplicationProtocolFeature
{
    private readonly SslStream _stream;

    public TlsConnection(ConnectionContext inner, SslStream stream, MemberAccess? memberAccess)
        : base(inner)
    {
        _stream = stream;
        ClientCertificate = stream.RemoteCertificate as X509Certificate2;
        var memory = inner.Features.Get<IMemoryPoolFeature>()?.MemoryPool ?? MemoryPool<byte>.Shared;

        // With zero-byte reads, an idle connection holds no buffer.
        Input = PipeReader.Create(stream, new StreamPipeReaderOptions(memory, leaveOpen: true, useZeroByteReads: true));
        Output = PipeWriter.Create(stream, new StreamPipeWriterOptions(memory, leaveOpen: true));
        inner.Transport = this;
        inner.Features.Set<ITlsConnectionFeature>(this);
        inner.Features.Set<ITlsApplicationProtocolFeature>(this);
        inner.Features.Set(memberAccess);

        // A cluster member that was accepted with restricted access has no user.
        inner.Features.Set(
            ClientCertificate is null || memberAccess is not null ? null : CertificateUser.FromCertificate(ClientCertificate));
    }

    /// <summary>The subscriptions that close this connection if its certificate is revoked later.</summary>
    public IDisposable?[] RevocationWatches { get; init; } = [];

    public PipeReader Input { get; }

    public PipeWriter Output { get; }

    public X509Certificate2? ClientCertificate { get; set; }

    public ReadOnlyMemory<byte> ApplicationProtocol => _stream.NegotiatedApplicationProtocol.Protocol;

    public bool IsHttp2 => _stream.NegotiatedApplicationProtocol == SslApplicationProtocol.Http2;

    /// <summary>Returns the certificate from the handshake, without renegotiating.</summary>
    public Task<X509Certificate2?> GetClientCertificateAsync(CancellationToken cancellationToken) => Task.FromResult(ClientCertificate);

    public override async ValueTask DisposeAsync()
    {
        foreach (var watch in RevocationWatches) watch?.Dispose();
        try
        {
            await using var stream = _stream;
            await Input.CompleteAsync();
            await Output.CompleteAsync();
        }
        catch (Exception error) when (error is IOException or ObjectDisposedException)
        {
            // The client has disconnected.
        }
        finally
        {
            await base.DisposeAsync();
        }
    }
}
