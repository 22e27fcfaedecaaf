using System.Collections.Concurrent;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Tls;

namespace ActorQuorum.Platform.Certificates;

/// <summary>
/// Manages the TLS files of the client port or the peer port: reloads them when they change, without a restart, and closes the connections
/// whose certificates become revoked. The certificate, the CAs and the revocation list are reloaded separately, so that one bad file does
/// not block the others.
/// </summary>
internal sealed class PortTls : IDisposable
{
    public static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(5);

    private const string AnyPurpose = "2.5.29.37.0";
    private const string HandshakeRemedy =
        "Use a server certificate with an ECDSA P-256 key or an RSA key of at least 2048 bits, and with SHA-256 signatures in its chain.";

    private readonly Lock _gate = new();
    private readonly ReaderThreads _threads = new(maxThreads: 3);
    private readonly ConcurrentDictionary<WatchedConnection, bool> _connections = new();
    private readonly PortTlsSettings _settings;
    private readonly Action<Exception?> _onReload;
    private readonly TimeProvider _time;
    private readonly ReloadedFiles<SslStreamCertificateContext> _certificate;
    private readonly ReloadedFiles<X509Certificate2Collection>? _authorities;
    private readonly ReloadedFiles<RevokedCertificates>? _revocationLists;
    private volatile LoadedTls _loaded;
    private volatile SavedRevocations? _saved;
    private ITimer? _timer;

    /// <summary>Why no handshake works with the loaded certificate, or null.</summary>
    private volatile string? _handshakeFailure;

    /// <param name="settings">The settings.</param>
    /// <param name="onReload">Called after each reload, with the exception if the reload failed.</param>
    /// <param name="time">The clock.</param>
    /// <exception cref="IOException">A file cannot be used.</exception>
    public PortTls(PortTlsSettings settings, Action<Exception?> onReload, TimeProvider time)
    {
        _settings = settings;
        _onReload = onReload;
        _time = time;
        _certificate = Open(settings.Certificate, ReadCertificate, settings.KeyPath);
        if (settings.Authority is { } authority) _authorities = Open(authority, CertificateFile.ReadCaCertificates);
        if (settings.RevocationList is { } list) _revocationLists = Open(list, path => new RevokedCertificates(path));
        _loaded = Combine(previous: null);
    }

    /// <summary>Called after each periodic check.</summary>
    public Action? OnChecked { get; set; }

    public LoadedTls Loaded => _loaded;

    public IEnumerable<TlsFault> Faults => new[] { _certificate.Failure, _authorities?.Failure, _revocationLists?.Failure }.OfType<string>()
        .Select(failure => new TlsFault(
            $"{failure.TrimEnd('.')}. The previously loaded files stay in use, but only until the next start.",
            "Put a complete and usable file there. The node loads it without a restart."))
        .Concat(_loaded.Faults)
        .Concat(FindCertificateFaults());

    /// <summary>Starts the periodic checks.</summary>
    public void Start() => _timer = _time.CreateTimer(state => _ = CheckAsync(), null, CheckPeriod, CheckPeriod);

    /// <summary>Enforces the revocation lists that an earlier process saved in a directory, and saves later ones there.</summary>
    public void PersistRevocationListsIn(string directory)
    {
        if (_revocationLists is null || _saved is not null) return;
        _saved = LoadSavedRevocationLists(directory);
        _saved.Save(_loaded);
    }

    /// <summary>Like <see cref="PersistRevocationListsIn"/>, but writes nothing.</summary>
    public SavedRevocations LoadSavedRevocationLists(string directory)
    {
        var saved = new SavedRevocations(Path.Combine(directory, _settings.PeerHost is null ? "revoked-clients" : "revoked-members"));
        if (saved.Read() is { } earlier) Apply(earlier);
        return saved;
    }

    public void Dispose() => _timer?.Dispose();

    /// <summary>
    /// Reloads any changed files, and returns the TLS material for a new connection. It waits for the disk for at most a second.
    /// </summary>
    public async Task<LoadedTls> RefreshAsync()
    {
        var refresh = RefreshFilesAsync();

        // The caller's handshake must not run on a thread that reads the files.
        if (!refresh.IsCompleted) await refresh.ContinueWith(static _ => { }, TaskScheduler.Default).ConfigureAwait(false);
        return _loaded;
    }

    /// <summary>
    /// Monitors an open connection until the result is disposed, and calls <paramref name="close"/> with the reason if its certificate
    /// chain is revoked.
    /// </summary>
    public IDisposable? Watch(ChainLink[] chain, Action<string> close)
    {
        if (_revocationLists is null || chain.Length == 0) return null;
        var connection = new WatchedConnection(this, chain, close);
        _connections[connection] = true;

        // The revocation list may have changed during the handshake.
        connection.CloseIfRevoked();
        return connection;
    }

    private static bool IsForServers(X509Certificate2 certificate) => certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>()
        .All(usage => usage.EnhancedKeyUsages[CertificateFile.ServerPurpose.Value!] is not null
            || usage.EnhancedKeyUsages[AnyPurpose] is not null);

    /// <summary>
    /// Reads the certificate, and rejects it if it fails a handshake and would replace a working one. At a start, such a certificate is
    /// only reported, because the node can still serve its other port and any clients without TLS.
    /// </summary>
    private SslStreamCertificateContext ReadCertificate(string path)
    {
        var certificate = CertificateFile.ReadWithPrivateKey(path, _settings.KeyPath, _settings.Password);

        // On the peer port, LoadedTls validates the whole chain, including its purpose.
        var failure = _settings.PeerHost is null && !IsForServers(certificate.TargetCertificate)
            ? "its extended key usage lacks serverAuth"
            : TrialHandshake.FindFailure(certificate, _settings.Handshake);
        var hasWorkingCertificate = _certificate is not null && _handshakeFailure is null;
        if (failure is not null && hasWorkingCertificate)
            throw new CryptographicException($"It fails a TLS handshake ({failure}). {HandshakeRemedy}");
        _handshakeFailure = failure;
        return certificate;
    }

    private IEnumerable<TlsFault> FindCertificateFaults()
    {
        if (_handshakeFailure is { } failure)
            yield return new($"{_settings.Certificate.Name} fails a TLS handshake ({failure}).", HandshakeRemedy);
        var context = _loaded.Certificate;
        DateTimeOffset start = context.IntermediateCertificates.Append(context.TargetCertificate).Max(link => link.NotBefore);
        if (start <= _time.GetUtcNow()) yield break;
        yield return new(
            $"{_settings.Certificate.Name} is not valid before {start:u}, so new connections fail until then.",
            "Put the previous certificate back, or correct the clock. Do not restart any member until then.");
    }

    private Task RefreshFilesAsync() => Task.WhenAll(
        _certificate.RefreshAsync(), _authorities?.RefreshAsync() ?? Task.CompletedTask, _revocationLists?.RefreshAsync()
            ?? Task.CompletedTask);

    private async Task CheckAsync()
    {
        await RefreshFilesAsync().ConfigureAwait(false);
        _saved?.Save(_loaded);
        OnChecked?.Invoke();
    }

    private ReloadedFiles<T> Open<T>(FileSetting file, Func<string, T> read, string? keyPath = null)
        where T : class =>
        new(string.IsNullOrEmpty(keyPath) ? [file.Path] : [file.Path, keyPath], () => file.Read(read), OnReload, _time)
        {
            Threads = _threads,
        };

    private LoadedTls Combine(LoadedTls? previous, RevokedCertificates? saved = null) =>
        new(_settings, _certificate.Loaded, _authorities?.Loaded ?? [], _revocationLists?.Loaded, previous, saved);

    private void Apply(RevokedCertificates? saved)
    {
        lock (_gate) _loaded = Combine(_loaded, saved);
        foreach (var connection in _connections.Keys) connection.CloseIfRevoked();
    }

    private void OnReload(Exception? failure)
    {
        if (failure is null) Apply(saved: null);
        _onReload(failure);
    }

    private sealed class WatchedConnection(PortTls port, ChainLink[] chain, Action<string> close) : IDisposable
    {
        public void CloseIfRevoked()
        {
            if (port._loaded.Rules.CheckRevocation(chain) is { } rejection && port._connections.TryRemove(this, out _)) close(rejection);
        }

        public void Dispose() => port._connections.TryRemove(this, out _);
    }
}
